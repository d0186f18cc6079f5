import { useState } from "preact/hooks";
import { shellCommand } from "../../../../core/base/shell.ts";
import type { Explained, Status } from "../../models/model.ts";
import { Loaded } from "../common/loaded.tsx";
import { Failure } from "../common/notice.tsx";
import { Command } from "../common/parts.tsx";
import { routeOf } from "../common/routes.ts";
import { ask, useAnswer } from "../common/server.ts";
import { placeOf } from "./node-name.tsx";
import { Race } from "./race.tsx";

/** Follows a get or a put of a file, and shows when each replica answered and which steps the operation takes. */
export function Explain({ status, path }: { readonly status: Status; readonly path: string }) {
  const [{ operation, runs }, setRun] = useState({ operation: "get", runs: 0 });
  const run = (next: string): void => setRun({ operation: next, runs: runs + 1 });
  const explained = useAnswer(`${runs}`, () => ask<Explained>("explain", { path, [operation]: "" }));
  return (
    <>
      <header>
        <nav aria-label="Breadcrumb">
          <a href={routeOf("file", path)}>{path}</a>
        </nav>
        <h1>Explain</h1>
        <div class="row">
          {["get", "put"].map((one) => (
            <button type="button" key={one} aria-pressed={one === operation} onClick={() => run(one)}>
              A {one}
            </button>
          ))}
          <button type="button" class="bare" onClick={() => run(operation)}>
            Run again
          </button>
        </div>
      </header>
      <Loaded from={explained} doing={operation === "get" ? "Reading the file" : "Asking the replicas"}>
        {({ verdict, failure, replicas, need, hasQuorum, steps }) => (
          <>
            <section>
              <h2>{verdict}</h2>
              <Failure>{failure || undefined}</Failure>
              <Race
                runners={replicas.map(({ node, elapsedMs, words }) => ({
                  name: node,
                  place: placeOf(status, node),
                  ms: elapsedMs,
                  words,
                }))}
                need={need}
                done={hasQuorum ? `Quorum of ${need} reached` : undefined}
              />
            </section>
            <section>
              <h2>Steps</h2>
              <ol class="steps">
                {steps.map((step) => (
                  <li key={step}>{step}</li>
                ))}
              </ol>
            </section>
          </>
        )}
      </Loaded>
      <section>
        <h2>Equivalent command</h2>
        <Command>{shellCommand`qdfs explain ${operation} ${path}`}</Command>
      </section>
    </>
  );
}
