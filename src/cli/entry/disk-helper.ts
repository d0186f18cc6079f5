/** The process that reads the disks for `qdfs server`. It is not a command, and loads none. */
void import("../../host/supervisor/machines/disk-helper.ts").then(({ serveDiskCalls }) => serveDiskCalls());

export {};
