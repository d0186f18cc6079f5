import { shellCommand } from "../../../../core/base/shell.ts";
import { formatDuration, formatSize } from "../../../../core/base/units.ts";
import type { ExplainedRead } from "../../models/model.ts";
import { Command } from "../common/parts.tsx";
import { routeOf } from "../common/routes.ts";
import { ask, useAnswer } from "../common/server.ts";
import { Race } from "./race.tsx";

/** Reads a file, and shows when each replica answered and which steps the read took. */
export function Explain({ path }: { readonly path: string }) {
  const { answer, failure, again } = useAnswer(path, () => ask<ExplainedRead>("explain", { path }));
  return (
    <>
      <header>
        <nav aria-label="Breadcrumb">
          <a href={routeOf("file", path)}>{path}</a>
        </nav>
        <h1>{failure ?? (answer === undefined ? "Reading the file …" : sentenceAbout(answer))}</h1>
      </header>
      {answer !== undefined && (
        <>
          <section>
            <Race
              runners={answer.replicas.map(({ node, elapsedMs, words }) => ({ name: node, ms: elapsedMs, words }))}
              need={answer.need}
              done={`Quorum of ${answer.need} reached`}
            />
            <div>
              <button type="button" onClick={again}>
                Read again
              </button>
            </div>
          </section>
          <section>
            <h2>Steps</h2>
            <ol class="steps">
              {answer.steps.map((step) => (
                <li key={step}>{step}</li>
              ))}
            </ol>
          </section>
        </>
      )}
      <section>
        <h2>Equivalent command</h2>
        <Command>{shellCommand`qdfs explain get ${path}`}</Command>
      </section>
    </>
  );
}

function sentenceAbout({ elapsedMs, failure, version, sizeBytes }: ExplainedRead): string {
  if (elapsedMs === null) return `This read failed: ${failure}.`;
  return `This read took ${formatDuration(elapsedMs)}. Version ${version}, ${formatSize(sizeBytes)}, is certain to be the newest.`;
}
