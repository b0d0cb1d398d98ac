import { useEffect, useMemo, useState } from "preact/hooks";
import { cluster } from "../cluster/cluster.ts";
import { userDatabases } from "../cluster/databases.ts";
import { Search } from "../parts/controls.tsx";
import { DatabaseSelect } from "../parts/database-select.tsx";
import { Failed } from "../parts/failed.tsx";
import { clock, count, number } from "../parts/format.ts";
import { KeyLink } from "../parts/key-link.tsx";
import { useSettled } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { useSignal } from "../parts/signal.ts";
import { Table } from "../parts/table.tsx";
import { Wrapped } from "../parts/wrapped.tsx";
import { ChangeFeed } from "./change-feed.ts";
import { AtHomeShard } from "./shards.tsx";

/**
 * Shows key changes live. If the connection drops, the watch resumes on another member without missing
 * changes.
 */
export function ChangesPage() {
  return (
    <AtHomeShard what="The databases that can be watched">
      <Changes />
    </AtHomeShard>
  );
}

function Changes() {
  const hasLeader = useSignal(cluster).layout?.cluster.leader !== undefined;
  const [text, setText] = useRetained("changes prefix", "");
  const prefix = useSettled(text);
  const [db, setDb] = useRetained("changes database", userDatabases.nearest(cluster.unsplitDatabase));
  const [isOn, setOn] = useState(true);
  const feed = useSignal(useMemo(() => new ChangeFeed(db, prefix), [db, prefix]));
  const { rows, dropped, isFollowing, error } = feed;
  useEffect(() => {
    const ending = new AbortController();
    if (isOn) void feed.run(ending.signal);
    return () => ending.abort();
  }, [feed, isOn]);
  return (
    <section class="panel">
      <h2>Live key changes</h2>
      <div class="toolbar">
        <Search label="Key prefix" placeholder="Filter by key prefix" value={text} change={setText} />
        <DatabaseSelect db={db} choose={setDb} />
        <button type="button" onClick={() => setOn(!isOn)}>
          {isOn ? "Pause" : "Resume"}
        </button>
      </div>
      <Failed error={isOn ? error : undefined} />
      <p class="remark" aria-live="polite">
        {!isOn
          ? feed.hasStarted
            ? "Paused. Changes made in the meantime appear when you resume."
            : "Paused."
          : isFollowing && hasLeader
            ? `Watching database ${db}.`
            : "Waiting for the cluster…"}
      </p>
      <Table
        rows={rows}
        keyOf={({ id }) => `${id}`}
        empty="No changes yet. They appear here as clients write."
        columns={[
          {
            ...{ name: "Key", isTitle: true, width: 30 },
            cell: ({ key }) =>
              key === undefined ? (
                <span class="pill blocked">Changes are missing</span>
              ) : (
                <KeyLink db={db} name={key} />
              ),
          },
          {
            name: "Time",
            cell: ({ receivedMs, isLive }) => `${isLive ? "" : "before "}${clock(receivedMs)}`,
          },
          {
            ...{ name: "Revision", isNumber: true },
            cell: ({ key, revision }) =>
              revision !== undefined && `${key === undefined ? "up to " : ""}${number(revision)}`,
          },
          { name: "Change", cell: ({ what }) => what },
          {
            ...{ name: "Value", width: 45 },
            cell: ({ key, value }) =>
              key === undefined
                ? value
                : value && (
                    <code class="clamped">
                      <Wrapped text={value} />
                    </code>
                  ),
          },
        ]}
      />
      {dropped > 0 && <p class="remark">Not shown: {count(dropped, "earlier change")}.</p>}
    </section>
  );
}
