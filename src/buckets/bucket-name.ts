const NAME = /^(?!\d+\.\d+\.\d+\.\d+$)(?!.*\.\.)[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;

/** Whether S3 allows a new bucket to have this name. */
export function isBucketName(name: string): boolean {
  return NAME.test(name);
}
