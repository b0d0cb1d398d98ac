import type { IndexInfo } from "../../src/http/api.ts";
import { cluster, type MemberState } from "../cluster/cluster.ts";
import { keyLabel, label } from "../parts/bytes.ts";
import { bytes, number } from "../parts/format.ts";
import { KeyLink } from "../parts/key-link.tsx";
import { Table } from "../parts/table.tsx";
import { Wrapped } from "../parts/wrapped.tsx";

/** Lists the search indexes that the user may see, and shows nothing if there are none. */
export function Indexes({ members }: { readonly members: readonly MemberState[] }) {
  const { id, indexes, hasMoreIndexes } = cluster.bestOverview ?? {};
  if (indexes === undefined) return null;
  return (
    <section class="panel">
      <h2>Search indexes</h2>
      <p class="remark">Each member builds its own copy. The counts are those of {id}.</p>
      <Table
        rows={indexes}
        keyOf={({ name }) => name}
        empty=""
        columns={[
          { name: "Index", isTitle: true, width: 26, cell: (index) => <IndexName {...index} /> },
          { name: "Documents", isNumber: true, cell: ({ documents }) => number(documents) },
          { name: "Memory", isNumber: true, cell: (index) => bytes(index.bytes) },
          { name: "Failures", width: 30, cell: (index) => <Failures {...index} /> },
          { name: "Build", width: 24, cell: ({ name }) => <Builds name={name} members={members} /> },
        ]}
      />
      {hasMoreIndexes && <p class="notice">There are more indexes. FT._LIST lists all of them.</p>}
    </section>
  );
}

function IndexName({ name, keyType, prefixes }: IndexInfo) {
  return (
    <>
      <Wrapped text={keyLabel(name)} />
      <small class="clamped">
        {keyType} · {prefixes.map((prefix) => `${label(prefix)}*`).join(", ")}
      </small>
    </>
  );
}

function Failures({ failures, latestFailures = [] }: IndexInfo) {
  if (failures === 0) return <span class="soft">none</span>;
  const others = failures - latestFailures.length;
  return (
    <>
      {number(failures)}
      {latestFailures.map(({ key, error }) => (
        <small key={key} class="clamped">
          <KeyLink db={0} name={key} />: {label(error)}
        </small>
      ))}
      {others > 0 && others < failures && <small>and {number(others)} more</small>}
    </>
  );
}

/** Shows the progress of each member that has not finished building an index. */
function Builds({ name, members }: { readonly name: string; readonly members: readonly MemberState[] }) {
  const builds = members.flatMap(({ id, overview }) => {
    const index = overview?.indexes?.find((each) => each.name === name);
    return index === undefined || index.progress === 1 ? [] : [{ id, ...index }];
  });
  if (builds.length === 0) return <span class="soft">complete</span>;
  return (
    <>
      {builds.map(({ id, progress, isPaused }) => (
        <div key={id} class="build">
          {id}: {Math.floor(100 * progress)} %{" "}
          {isPaused && <span class="pill blocked">paused at maxmemory</span>}
          <progress value={progress} aria-label={`Progress of the build on ${id}`} />
        </div>
      ))}
    </>
  );
}
