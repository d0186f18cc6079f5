/** Lifecycle rules in the XML of S3. */
import { expect, test } from "bun:test";
import { rulesIn, xmlOf } from "../../../src/frontends/s3/gateway/lifecycle.ts";
import { parseXml } from "../../../src/frontends/s3-protocol/parse-xml.ts";

const DAY_MS = 24 * 3_600_000;

const parsed = (...rules: readonly string[]) =>
  rulesIn(parseXml(`<LifecycleConfiguration>${rules.map((rule) => `<Rule>${rule}</Rule>`).join("")}</LifecycleConfiguration>`));

const ON = "<Status>Enabled</Status>";
const EXPIRE = "<Expiration><Days>3</Days></Expiration>";

test("a rule means what its XML says, and comes back with the same meaning", () => {
  const rules = parsed(
    `<ID>all</ID>${ON}<Filter/>${EXPIRE}`,
    `<ID>old form</ID><Status>Disabled</Status><Prefix>tmp/</Prefix><Expiration><Date>2030-01-02T00:00:00Z</Date></Expiration>`,
    `<ID>tag</ID>${ON}<Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>${EXPIRE}`,
    `<ID>size</ID>${ON}<Filter><ObjectSizeGreaterThan>0</ObjectSizeGreaterThan></Filter>${EXPIRE}`,
    `<ID>both</ID>${ON}<Filter><And><Prefix>x &amp; y/</Prefix><Tag><Key>a</Key><Value/></Tag><Tag><Key>b</Key><Value>c</Value></Tag>
     <ObjectSizeGreaterThan>5</ObjectSizeGreaterThan><ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter>${EXPIRE}`,
    `${ON}<Filter><Prefix></Prefix></Filter><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>
     <NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays><NewerNoncurrentVersions>4</NewerNoncurrentVersions></NoncurrentVersionExpiration>
     <AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload>`,
    `<ID>only the newest</ID>${ON}<Filter/><NoncurrentVersionExpiration><NewerNoncurrentVersions>4</NewerNoncurrentVersions></NoncurrentVersionExpiration>`,
  );
  const expireAfterMs = 3 * DAY_MS;
  const plain = { prefix: "", tags: {} };
  expect(rules).toEqual([
    { ...plain, id: "all", expireAfterMs },
    { ...plain, id: "old form", isOff: true, isOldForm: true, prefix: "tmp/", expireFromMs: Date.UTC(2030, 0, 2) },
    { ...plain, id: "tag", tags: { a: "b" }, expireAfterMs },
    { ...plain, id: "size", aboveBytes: 0, expireAfterMs },
    { id: "both", prefix: "x & y/", tags: { a: "", b: "c" }, aboveBytes: 5, belowBytes: 9, expireAfterMs },
    { ...plain, id: "rule-6", expireMarkers: true, discardAfterMs: 7 * DAY_MS, keepOld: 4, abortAfterMs: 2 * DAY_MS },
    { ...plain, id: "only the newest", discardAfterMs: 0, keepOld: 4 },
  ]);
  expect(rulesIn(parseXml(xmlOf(rules)))).toEqual(rules);
  expect(xmlOf(rules)).toContain("<ID>old form</ID><Prefix>tmp/</Prefix><Status>Disabled</Status>");
});

test.each([
  ["a transition", `${ON}<Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition>`, "NotImplemented"],
  ["a condition that qdfs does not know", `${ON}<Filter><Colour>red</Colour></Filter>${EXPIRE}`, "NotImplemented"],
  ["a prefix beside the filter", `${ON}<Prefix>a</Prefix><Filter/>${EXPIRE}`, "MalformedXML"],
  ["a tag that is named twice", `${ON}<Filter><And>${"<Tag><Key>a</Key></Tag>".repeat(2)}</And></Filter>${EXPIRE}`, "InvalidTag"],
  ["no action", `${ON}<Filter/>`, "MalformedXML"],
  ["no status", EXPIRE, "MalformedXML"],
  ["no days", `${ON}<Expiration><Days>0</Days></Expiration>`, "InvalidArgument"],
  ["a wrong date", `${ON}<Expiration><Date>20300102</Date></Expiration>`, "InvalidArgument"],
  ["both days and a date", `${ON}<Expiration><Days>1</Days><Date>2030-01-02</Date></Expiration>`, "MalformedXML"],
  [
    "uploads with tags",
    `${ON}<Filter><Tag><Key>a</Key></Tag></Filter><AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>`,
    "InvalidRequest",
  ],
])("a rule with %s is refused", (_, rule, code) => {
  expect(() => parsed(rule)).toThrow(expect.objectContaining({ code }));
});

test("a configuration needs rules, each with its own ID", () => {
  const rule = `<ID>a</ID>${ON}<Filter/>${EXPIRE}`;
  expect(() => parsed()).toThrow(expect.objectContaining({ code: "MalformedXML" }));
  expect(() => parsed(rule, rule)).toThrow(expect.objectContaining({ code: "InvalidArgument" }));
});
