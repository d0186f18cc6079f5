/** The preview of a file. Text is inserted as text, and console/requests/content.ts explains why no media can run a script. */

import { useState } from "preact/hooks";
import { formatRoundSize } from "../../../../core/base/units.ts";
import type { FileDetails } from "../../models/file-model.ts";
import { Loaded } from "../common/loaded.tsx";
import { nameOf } from "../common/routes.ts";
import { addressOf, refusalIn, useAnswer } from "../common/server.ts";
import { decodedText } from "./decoded-text.ts";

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
  const isCut = sizeBytes > TEXT_BYTES;
  const start = useAnswer(path, async () => {
    const response = await fetch(addressOf("preview", { path, bytes: TEXT_BYTES }));
    if (!response.ok) throw refusalIn(await response.json());
    return decodedText(new Uint8Array(await response.arrayBuffer()), isCut);
  });
  return (
    <Loaded from={start} doing="Loading the preview">
      {(decoded) =>
        decoded?.text ? (
          <div>
            {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll it only while it has the focus */}
            <pre class="preview" tabIndex={0}>
              {decoded.text}
            </pre>
            <small class="soft">
              {isCut && `The preview shows the first ${formatRoundSize(TEXT_BYTES)}. `}
              {decoded.encoding === "latin1" && "The text is not UTF-8, and is shown as Latin-1."}
            </small>
          </div>
        ) : (
          <p class="soft">{decoded === null ? "There is no preview of this kind of file." : "The file is empty."}</p>
        )
      }
    </Loaded>
  );
}
