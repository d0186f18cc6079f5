/** The preview of a file. Text is inserted as text, and ../content.ts explains why no media can run a script. */
import { useState } from "preact/hooks";
import { formatRoundSize } from "../../../../core/base/units.ts";
import type { FileDetails } from "../../models/file-model.ts";
import { nameOf } from "../common/routes.ts";
import { addressOf, useAnswer } from "../common/server.ts";

const TEXT_BYTES = 32 * 2 ** 10;
/** A larger image or PDF document is loaded only on request. */
const UNASKED_BYTES_MAX = 16 * 2 ** 20;

interface PreviewProps {
  readonly path: string;
  readonly file: FileDetails;
}

export function Preview({ path, file }: PreviewProps) {
  const { media, version, sizeBytes } = file;
  const [isWanted, want] = useState(media === "video" || media === "audio" || sizeBytes <= UNASKED_BYTES_MAX);
  const [hasFailed, setFailed] = useState(false);
  if (media === null) return <TextPreview path={path} file={file} />;
  if (hasFailed || (media === "pdf" && !navigator.pdfViewerEnabled))
    return <p class="soft">This browser cannot show the file.</p>;
  if (!isWanted)
    return (
      <button type="button" onClick={() => want(true)}>
        Load the preview
      </button>
    );
  const label = `Preview of ${nameOf(path)}`;
  const shared = { class: "preview", src: addressOf("view", { path, current: version }), onError: () => setFailed(true) };
  if (media === "image") return <img {...shared} alt={label} />;
  if (media === "pdf")
    return (
      <div>
        <iframe {...shared} title={label} />
        <a href={shared.src} target="_blank" rel="noreferrer">
          Open in a new tab
        </a>
      </div>
    );
  const Player = media;
  return <Player {...shared} controls preload="metadata" aria-label={label} />;
}

function TextPreview({ path, file: { sizeBytes } }: PreviewProps) {
  const { answer: text } = useAnswer(path, async () => {
    const response = await fetch(addressOf("preview", { path, bytes: TEXT_BYTES }));
    return response.ok ? textIn(await response.arrayBuffer()) : undefined;
  });
  if (text === undefined || text === "") return null;
  return (
    <div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll it only while it has the focus */}
      <pre class="preview" tabIndex={0}>
        {text}
      </pre>
      {sizeBytes > TEXT_BYTES && <small class="soft">The preview shows the first {formatRoundSize(TEXT_BYTES)}.</small>}
    </div>
  );
}

/** Decodes UTF-8, or returns undefined for binary content. The last character may be cut off. */
function textIn(bytes: ArrayBuffer): string | undefined {
  const text = new TextDecoder().decode(bytes, { stream: true });
  return /[\0\ufffd]/.test(text) ? undefined : text;
}
