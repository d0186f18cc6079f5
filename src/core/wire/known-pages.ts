/**
 * Sends a page of a listing only if the client does not have it yet. Many clients ask for the same pages again and again, and
 * encoding, sending and decoding their entries costs much more than everything else.
 *
 * The tag of a page is a hash of its encoded entries. A client sends the tag of the last answer to the same request. If the new
 * answer has the same tag, it comes without entries. The server has waited for the change logs as always, so the guarantee of the
 * listing stays the same.
 */
import { sha256 } from "../base/checksum.ts";
import { PageCache } from "../base/memory/page-cache.ts";
import type { Codec } from "./codec.ts";

interface Entries {
  readonly entries: readonly unknown[];
}

interface TaggedPage extends Entries {
  /** Servers of earlier versions send no tag. */
  readonly tag?: string;
}

interface PageRequest {
  /** The tag of the page that the client has. */
  readonly known?: string;
  /** A backup asks for stamps. It reads each page once, so its pages get no tag, and the client does not keep them. */
  readonly stamps?: boolean;
}

/** Both sides of a call whose answers are tagged pages. */
export interface PagedCall<Request, Page> {
  readonly encoder: (codec: Codec<Page>) => (page: Page, request: Request) => Buffer;
  /** Creates the client's page cache. Each connection needs its own. */
  readonly cache: () => { readonly ask: (request: Request, call: (request: Request) => Promise<Page>) => Promise<Page> };
}

export function taggedPages<Request extends PageRequest, Page extends TaggedPage>(): PagedCall<Request, Page> {
  return { encoder: pageEncoder, cache: () => new KnownPages() };
}

/** Encodes the pages of a server. The entries are encoded once, as long as the server has the same list of them. */
export function pageEncoder<Page extends TaggedPage>(codec: Codec<Page>): (page: Page, request: PageRequest) => Buffer {
  const alone: Codec<Entries> = codec; // a writer skips the fields that are left out
  const encoded = new WeakMap<Entries["entries"], { readonly bytes: Buffer; readonly tag: string }>();
  return (page, { known, stamps }) => {
    if (stamps) return codec.encode(page);
    const { entries } = page;
    let all = encoded.get(entries);
    if (all === undefined) {
      const bytes = Buffer.from(alone.encode({ entries })); // a copy without the free space of the writer
      all = { bytes, tag: sha256(bytes) };
      encoded.set(entries, all);
    }
    const rest = codec.encode({ ...page, entries: [], tag: all.tag });
    // The parts of a message may be encoded one by one.
    return known === all.tag ? rest : Buffer.concat([all.bytes, rest]);
  };
}

/** A client's cache of pages, so that the server need not send unchanged entries again. */
export class KnownPages<Request extends PageRequest, Page extends TaggedPage> {
  readonly #pages = new PageCache<Page>();

  async ask(request: Request, call: (request: Request) => Promise<Page>): Promise<Page> {
    const key = JSON.stringify(request);
    const last = this.#pages.get(key);
    const answer = await call(last?.tag === undefined ? request : { ...request, known: last.tag });
    if (!answer.tag) return answer;
    const page = answer.tag === last?.tag ? { ...answer, entries: last.entries } : answer;
    this.#pages.set(key, page);
    return page;
  }
}
