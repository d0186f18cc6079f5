/** A view is a bucket as it was at a time. S3 clients read it under a name such as `photos--at-20261229t090000z`. */
const VIEW_NAME = /^(.+)--at-(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)z$/;

export const VIEW_NAME_RULE = "Names that end in --at-YYYYMMDDtHHMMSSz are reserved for reading a bucket as it was at that time.";

export interface View {
  readonly bucket: string;
  readonly atMs: number;
}

/** Names have whole seconds, so a fraction is dropped. */
export function viewName({ bucket, atMs }: View): string {
  return `${bucket}--at-${new Date(atMs)
    .toISOString()
    .replace(/[-:]|\.\d+/g, "")
    .toLowerCase()}`;
}

/** Whether the name has the form of a view's, even if its digits are not a valid time. */
export function isViewName(name: string): boolean {
  return name.endsWith("z") && VIEW_NAME.test(name);
}

/** Undefined: the name has another form, or its time does not exist. */
export function parseViewName(name: string): View | undefined {
  const [, bucket, year, month, day, ...time] = VIEW_NAME.exec(name) ?? [];
  if (bucket === undefined) return undefined;
  const view = { bucket, atMs: Date.parse(`${year}-${month}-${day}T${time.join(":")}Z`) };
  return !Number.isNaN(view.atMs) && viewName(view) === name ? view : undefined;
}
