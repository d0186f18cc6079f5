/** `--log-format` of all commands that run a server. `qdfs up` passes it on. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { LOG_FORMATS, type LogFormat } from "../../core/base/log-line.ts";

export function logFormatOption() {
  return Option.String("--log-format", {
    description: "text|json how to write log lines on stderr; json: one object per line (default: text)",
  });
}

/** @throws QdfsError BAD_USAGE */
export function parseLogFormat(text: string | undefined): LogFormat {
  const format = LOG_FORMATS.find((one) => one === (text ?? "text"));
  if (format !== undefined) return format;
  throw new QdfsError("BAD_USAGE", `--log-format takes text or json, not ${JSON.stringify(text)}`);
}
