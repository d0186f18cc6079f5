/** The origins of URLs as people type them: that of an S3 gateway, and those of the web sites that may use it. Pure. */
import { QdfsError } from "./errors.ts";

const SCHEME = /^[a-z][a-z\d+.-]*:\/\//i;

/** The URL of a gateway, without a final slash. @throws QdfsError BAD_USAGE */
export function parseGatewayUrl(typed: string): string {
  const text = typed.trim();
  const url = URL.parse(text);
  const refusal = (why: string) =>
    new QdfsError("BAD_USAGE", `this is not the address of a gateway: ${why}`, { field: "endpoint" });
  if (!/^https?:\/\//i.test(text)) throw refusal("it must begin with http:// or https://");
  if (url === null) throw refusal("its host name or its port is not valid");
  if (url.username !== "" || url.password !== "") throw refusal("leave out the key before the @");
  if (url.href !== `${url.origin}/`) throw refusal(`write ${url.origin}, without a bucket or any other path`);
  return url.origin;
}

/** A CORS origin as browsers send it, and why it would never match if there is no such form. */
export function typedOrigin(typed: string): { readonly origin: string; readonly mistake: string | undefined } {
  const text = typed.trim().toLowerCase().replace(/\/$/, "");
  const hasUrl = /^https?:\/\/[^*/?#@]+$/.test(text);
  const origin = (hasUrl && URL.parse(text)?.origin) || text.replace(/^(http:.*):80$|^(https:.*):443$/, "$1$2");
  return { origin, mistake: originMistake(origin) };
}

function originMistake(origin: string): string | undefined {
  if (origin.split("*").length > 2) return "an origin has at most one *";
  // Browsers send "null" for local files and sandboxed frames. A * at the start also stands for the scheme.
  if (!SCHEME.test(origin) && !/^null$|^[a-z]*\*/.test(origin)) return "an origin begins with its scheme, such as https://";
  if (/^[\w.:*[\]-]+$/.test(origin.replace("://", ":"))) return undefined;
  return "an origin has only a scheme, a host name and a port, as in https://app.example.com or http://localhost:*";
}
