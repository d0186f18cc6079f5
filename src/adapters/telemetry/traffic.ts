/**
 * What this process has received and sent as a server: chunks, the messages of sessions, and S3 objects. Without
 * headers and control calls.
 */
export const traffic = { receivedBytes: 0, sentBytes: 0 };
