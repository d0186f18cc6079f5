import { describe, expect, test } from "bun:test";
import { assert, property, string } from "fast-check";
import { parseXml, readXml, type XmlNode } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { payloadOf } from "../../../src/frontends/s3-protocol/payload.ts";
import { parseRequest } from "../../../src/frontends/s3-protocol/request.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { LONG } from "../../support/long.ts";
import { cut } from "../s3/streams.ts";

const keysOf = (root: XmlNode) => root.all("Object").map((object) => object.textOf("Key"));
const refused = expect.objectContaining({ code: "MalformedXML" });

test("XML is written with lists, absent values and attributes", () => {
  const grantee = { 'Grantee xsi:type="Group"': { URI: "all" } };
  expect(xml("Result", { Key: ["a", "<b>\r"], IsTruncated: false, Marker: undefined, Grant: grantee })).toBe(
    '<?xml version="1.0" encoding="UTF-8"?>\n<Result xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Key>a</Key>' +
      '<Key>&lt;b&gt;&#13;</Key><IsTruncated>false</IsTruncated><Grant><Grantee xsi:type="Group"><URI>all</URI></Grantee></Grant></Result>',
  );
});

describe("XML that is read", () => {
  test("keeps every name exactly", async () => {
    const keys = ["0012", "1e3", " a ", "", "<a&amp;b>\"'", "\u0001\r\n\t", "\u0085\u2028", "🦆e\u0301", "__proto__"];
    expect(keysOf(parseXml(xml("Delete", { Object: keys.map((Key) => ({ Key })) })))).toEqual(keys);
    const anything = property(string({ unit: "binary-ascii", maxLength: 20 }), (Key) => {
      expect(keysOf(parseXml(xml("Delete", { Object: { Key } })))).toEqual([Key]);
    });
    await assert(anything, { seed: 19, numRuns: 500 });
  });

  test("may be written in other ways", () => {
    const text = `\ufeff<?xml version='1.0'?> <!-- <a> --> <s3:Delete xmlns:s3="x" a='>' ><s3:Object
      ><Key><![CDATA[<&amp;]]>&#x1F986;&#65;&apos;</Key ></s3:Object><Quiet/></s3:Delete>\n`;
    const root = parseXml(text);
    expect(root.name).toBe("Delete");
    expect(keysOf(root)).toEqual(["<&amp;🦆A'"]);
    expect([root.textOf("Quiet"), root.textOf("Other")]).toEqual(["", undefined]);
  });

  test.each([
    ["nothing", ""],
    ["text", "hello"],
    ["two roots", "<a/><b/>"],
    ["text behind the root", "<a/>b"],
    ["an open element", "<a><b></b>"],
    ["crossed elements", "<a><b></a></b>"],
    ["an end without a beginning", "</a>"],
    ["a lonely &", "<a>b & c</a>"],
    ["an entity of its own", '<!DOCTYPE a [<!ENTITY b "c">]><a>&b;</a>'],
    ["an unknown entity", "<a>&nbsp;</a>"],
    ["a property of every object", "<a>&constructor;</a>"],
    ["a character that cannot be", "<a>&#x110000;</a>"],
    ["half a character", "<a>&#xd83e;</a>"],
    ["an open attribute", '<a b="c></a>'],
    ["a deep tree", "<a>".repeat(100) + "</a>".repeat(100)],
    ["endless elements", `<a>${"<b/>".repeat(100_001)}</a>`],
  ])("is refused if it is %s", (_, text) => {
    expect(() => parseXml(text)).toThrow(refused);
  });

  test.if(LONG)("may have 1,000 names of 1,024 characters that are all escaped", async () => {
    const text = `<Delete>${`<Object><Key>${"&quot;".repeat(1_024)}</Key></Object>`.repeat(1_000)}</Delete>`;
    const request = parseRequest("POST", "/b?delete", []);
    const root = await readXml(payloadOf(request, undefined, cut(Buffer.from(text))));
    expect(new Set(keysOf(root))).toEqual(new Set(['"'.repeat(1_024)]));
  });

  test("is refused if it is not UTF-8, since another name could come out", async () => {
    const payload = payloadOf(parseRequest("POST", "/b?delete", []), undefined, cut(Buffer.from("<a>\xff</a>", "latin1")));
    await expect(readXml(payload)).rejects.toThrow(refused);
  });
});
