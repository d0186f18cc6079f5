/** The untidy habits of real programs. Each one changes the names or all the requests of an action. */
import type { Subject } from "./actions.ts";
import type { Message, Pair } from "./wire.ts";

export interface Habit {
  readonly name: string;
  /** Matches the names of the actions in which the habit occurs. */
  readonly actions: RegExp;
  readonly rename?: (subject: Subject) => Partial<Subject>;
  readonly change?: (message: Message) => Partial<Message>;
}

/** A browser sends a form, so only its key can be untidy. */
const [ALL, ALL_AND_FORM] = [/^(?!form)/, /./];
const [GET, LIST, COPY] = [/^(?:get|head)$/, /^list/, /^copy/];
const [NEW, XML] = [/^(?:put|putParts|copy)$/, /^(?:putTags|deleteMany|putParts)$/];
const PAST = "Sat, 01 Jan 2000 00:00:00 GMT";

const pairsIn = (lines: string): Pair[] => lines.split(" + ").map((line) => line.split(/: ?(.*)/, 2) as [string, string]);
const replacing = (old: readonly Pair[] = [], added: readonly Pair[] = []): Pair[] => [
  ...old.filter(([name]) => !added.some(([other]) => other.toLowerCase() === name)),
  ...added,
];

/** Each text has one header, or several with ` + ` between them. */
function headers(actions: RegExp, texts: readonly string[]): Habit[] {
  return texts.map((name) => ({ name, actions, change: (message) => ({ headers: replacing(message.headers, pairsIn(name)) }) }));
}

function unsigned(actions: RegExp, texts: readonly string[]): Habit[] {
  return texts.map((text) => ({ name: `unsigned ${text}`, actions, change: () => ({ unsigned: pairsIn(text) }) }));
}

function parameters(actions: RegExp, texts: readonly string[]): Habit[] {
  return texts.map((text) => ({
    name: `?${text}`,
    actions,
    change: ({ query }) => ({ query: replacing(query, [...new URLSearchParams(text)]) }),
  }));
}

type Edit = (text: string) => string;

function edits(kind: string, actions: RegExp, all: Record<string, Edit>, apply: (edit: Edit) => Partial<Habit>): Habit[] {
  return Object.entries(all).map(([name, edit]) => ({ name: `${kind} with ${name}`, actions, ...apply(edit) }));
}

const NAMES: Record<string, Edit> = {
  "a leading slash": (key) => `/${key}`,
  "two leading slashes": (key) => `//${key}`,
  "a double slash": (key) => key.replace("/", "//"),
  "a dot segment": (key) => `./${key}`,
  "a parent segment": (key) => `public/../${key}`,
  "a backslash": (key) => key.replace("/", "\\"),
  "a trailing space": (key) => `${key} `,
  capitals: (key) => key.toUpperCase(),
};

const ESCAPES: Record<string, Edit> = {
  "lower-case escapes": (text) => text.replace(/%\w\w/g, (found) => found.toLowerCase()),
  "escaped slashes": (text) => text.replace(/(?<=^\/?[^/]+\/.*)\//g, "%2F"),
  "needless escapes": (text) => text.replaceAll(".", "%2E").replaceAll("~", "%7E"),
  "bare punctuation": (text) => text.replace(/(?<!\?.*)%(?:2[1246-9ABC]|3[AD]|40|5[BD])/g, decodeURIComponent),
  "bare UTF-8": (text) => text.replace(/(?:%[89A-F]\w)+/g, decodeURIComponent),
  "plus for space": (text) => text.replaceAll("%20", "+"),
};

const URLS: Record<string, Edit> = {
  ...ESCAPES,
  "a trailing separator": (target) => `${target}${target.includes("?") ? "&" : "?"}`,
  "no equals signs": (target) => target.replace(/=(?=&|$)/g, ""),
  "a repeated parameter": (target) => target.replace(/\?([^&]+)/, "?$1&$1"),
  "an unsigned parameter": (target) => `${target}${target.includes("?") ? "&" : "?"}v=2`,
};

const PATHS: Record<string, Edit> = {
  "a slash before the bucket": (name) => `/${name}`,
  "a slash after the bucket": (name) => (name.includes("/") ? name : `${name}/`),
  "two slashes after the bucket": (name) => (name.includes("/") ? name : `${name}//`),
};

const SOURCES: Record<string, Edit> = {
  ...ESCAPES,
  "no escapes": decodeURIComponent,
  "a slash before the bucket": (source) => `/${source}`,
  "an escaped slash after the bucket": (source) => source.replace("/", "%2F"),
  "an empty version": (source) => `${source}?versionId=`,
};

const DOCUMENTS: Record<string, Edit> = {
  "no namespace": (body) => body.replace(/^<\?.*?>\s*| xmlns="[^"]*"/g, ""),
  indentation: (body) => `\n${body.replaceAll("><", ">\r\n  <")}\n`,
  "a byte order mark": (body) => `\ufeff${body}`,
  "a comment": (body) => body.replace(/<\/\w+>$/, "<!-- end -->$&"),
  "unquoted ETags": (body) => body.replace(/<ETag>.*?([\da-f]{32}).*?</, "<ETag>$1<"),
  "an empty version": (body) => body.replace("</Object>", "<VersionId/>$&"),
  "empty options": (body) => body.replace("</Part>", "<ChecksumCRC32/>$&").replace("</Delete>", "<Quiet/>$&"),
};

const EMPTY_VALUES = [
  ...headers(ALL, ["range:", "if-match:", "if-none-match:", "if-modified-since:", "if-unmodified-since:", "content-type:"]),
  ...headers(ALL, ["x-amz-security-token:", "x-amz-acl:", "x-amz-server-side-encryption:", "content-md5:"]),
  ...headers(NEW, ["cache-control: + content-encoding: + content-disposition: + expires:", "x-amz-meta-note:", "x-amz-tagging:"]),
  ...headers(NEW, ["x-amz-storage-class:", "x-amz-website-redirect-location:", "x-amz-checksum-crc32:"]),
  ...headers(COPY, ["x-amz-metadata-directive:", "x-amz-copy-source-range:", "x-amz-copy-source-if-match:"]),
  ...parameters(ALL, ["versionId=", "download="]),
  ...parameters(GET, ["response-content-type=", "response-content-disposition=", "partNumber="]),
  ...parameters(LIST, ["delimiter=&marker=&start-after=", "max-keys=&encoding-type=", "continuation-token=", "fetch-owner="]),
];

const LEFT_OVER = [
  ...headers(ALL, ["range: bytes=0-3", "x-amz-acl: private", "x-amz-meta-note: old", "content-type: application/json"]),
  ...headers(ALL, ["content-md5: 1B2M2Y8AsgTpgAmY7PhCfg==", `if-modified-since: ${PAST}`, "x-amz-storage-class: STANDARD"]),
  ...headers(ALL, ["x-amz-metadata-directive: COPY", "x-amz-request-payer: requester", "x-amz-unknown: 1", "if-none-match: *"]),
  ...unsigned(ALL, ["expect: 100-continue", "cookie: a=1 + cookie: b=2", "origin: null", "x-amzn-trace-id: Root=1"]),
  ...unsigned(ALL, ["authorization: Basic YTpi", "authorization: Bearer abc", "authorization:", "x-amz-user-agent: app/1"]),
  ...unsigned(NEW, ["x-amz-meta-note: late", "x-amz-acl: private", "cache-control: no-cache"]),
  ...parameters(ALL, ["v=2", "x-id=Any"]),
];

const REPEATED = headers(
  NEW,
  [
    "content-type: image/png",
    "x-amz-acl: private",
    "x-amz-meta-note: a",
    "x-amz-storage-class: STANDARD",
    "x-amz-tagging: a=1",
    "cache-control: no-cache",
  ].map((line) => `${line} + ${line}`),
);

const ODD_VALUES = [
  ...headers(NEW, [
    "x-amz-meta-Two_Words: a   b",
    "x-amz-meta-note: é",
    "content-type: Text/HTML;charset=UTF-8",
    "content-type: png",
  ]),
  ...headers(NEW, [
    "x-amz-tagging: a",
    "x-amz-tagging: a=1&",
    "x-amz-tagging: a=b c+d",
    "expires: 0",
    "expires: 2040-01-01T00:00:00Z",
  ]),
  ...headers(NEW, ["x-amz-acl: public-read", "x-amz-acl: bucket-owner-full-control", "content-encoding: identity"]),
  ...headers(NEW, ['content-disposition: attachment; filename="é.txt"', "content-type: application/x-www-form-urlencoded"]),
  ...headers(COPY, ["x-amz-metadata-directive: REPLACE + content-type: image/png"]),
  ...headers(GET, [
    "range: bytes=0-",
    "range: bytes=0-9223372036854775807",
    "range: 0-3",
    "range: bytes=0-1,3-4",
    "range: bytes=0--1",
  ]),
  ...headers(GET, ["if-modified-since: 0", "if-none-match: null", "x-amz-checksum-mode: enabled"]),
  ...parameters(GET, ["response-content-disposition=attachment", "response-content-type=text/html", "response-expires=0"]),
  ...parameters(NEW, ["x-amz-meta-note=a b", "x-amz-acl=private"]),
  ...parameters(LIST, [
    "delimiter=/",
    "delimiter=.",
    "max-keys=2147483647",
    "max-keys=1",
    "prefix=/",
    "prefix=/&delimiter=/",
    "fetch-owner=True",
  ]),
];

export const TIDY: Habit = { name: "tidy", actions: ALL_AND_FORM };

export const HABITS: readonly Habit[] = [
  TIDY,
  ...edits("key", ALL_AND_FORM, NAMES, (edit) => ({ rename: ({ key }) => ({ key: edit(key) }) })),
  ...edits("source key", COPY, NAMES, (edit) => ({ rename: ({ source }) => ({ source: edit(source) }) })),
  ...edits("URL", ALL, URLS, (respell) => ({ change: () => ({ respell }) })),
  ...edits("path", ALL, PATHS, (edit) => ({ change: ({ name }) => ({ name: edit(name) }) })),
  ...edits("XML", XML, DOCUMENTS, (edit) => ({ change: ({ body }) => (body?.startsWith("<") ? { body: edit(body) } : {}) })),
  ...edits("source", COPY, SOURCES, (edit) => ({
    change: (message) => ({
      headers: message.headers?.map(([name, value]) => [name, name === "x-amz-copy-source" ? edit(value) : value]),
    }),
  })),
  ...EMPTY_VALUES,
  ...LEFT_OVER,
  ...REPEATED,
  ...ODD_VALUES,
];
