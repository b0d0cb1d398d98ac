import { useEffect, useRef, useState } from "preact/hooks";
import type { Value } from "../../src/http/api.ts";
import { Failure, follow } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { userDatabases } from "../cluster/databases.ts";
import { typeLabel } from "../keys/types.tsx";
import { type Bytes, bytesOf } from "../parts/bytes.ts";
import { DatabaseSelect } from "../parts/database-select.tsx";
import { Failed } from "../parts/failed.tsx";
import { clock, number } from "../parts/format.ts";
import { KeyLink } from "../parts/key-link.tsx";
import { useRetained } from "../parts/retained.ts";
import { useSignal } from "../parts/signal.ts";
import { Table } from "../parts/table.tsx";
import { items, pairs, shown } from "../parts/text.ts";
import { Wrapped } from "../parts/wrapped.tsx";
import { AtHomeShard } from "./shards.tsx";

interface Change {
  readonly atMs: number;
  readonly revision: number;
  readonly key: Bytes;
  readonly what: string;
  readonly value: string;
}

const keptChanges = 200;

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
  const { info, failure } = useSignal(cluster);
  // Without the INFO permission, the leader is not known.
  const hasLeader = info?.leader !== undefined || failure?.status === 403;
  const [text, setText] = useRetained("changes prefix", "");
  const [prefix, setPrefix] = useState(text);
  const [db, setDb] = useRetained("changes database", userDatabases.nearest(cluster.unsplitDatabase));
  const [isOn, setOn] = useState(true);
  const [changes, setChanges] = useState<readonly Change[]>([]);
  const [error, setError] = useState<unknown>();
  const [isFollowing, setFollowing] = useState(false);
  /** The revision up to which all changes have been received. Undefined until the watch has started. */
  const revision = useRef<number | undefined>(undefined);

  useEffect(() => {
    revision.current = undefined;
    setChanges([]);
  }, [db, prefix]);

  useEffect(() => {
    if (!isOn) return undefined;
    const ending = new AbortController();
    void watchChanges(db, prefix, revision, ending.signal, {
      begun: () => {
        setFollowing(true);
        setError(undefined);
      },
      changed: (more) => setChanges((before) => [...more.reverse(), ...before].slice(0, keptChanges)),
      failed: (failure) => {
        setFollowing(false);
        setError(failure);
      },
    });
    return () => {
      ending.abort();
      setFollowing(false);
    };
  }, [db, prefix, isOn]);

  return (
    <section class="panel">
      <h2>Live key changes</h2>
      <div class="toolbar">
        <input
          {...{
            type: "search",
            placeholder: "Filter by key prefix",
            "aria-label": "Key prefix",
          }}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
          onChange={(event) => setPrefix(event.currentTarget.value)}
        />
        <DatabaseSelect db={db} choose={setDb} />
        <button type="button" onClick={() => setOn(!isOn)}>
          {isOn ? "Pause" : "Resume"}
        </button>
      </div>
      <Failed error={error} />
      <p class="remark" aria-live="polite">
        {!isOn
          ? "Paused. Changes made in the meantime appear when you resume."
          : isFollowing && hasLeader
            ? `Watching database ${db}.`
            : "Waiting for the cluster…"}
      </p>
      <Table
        rows={changes}
        keyOf={({ revision, key }) => `${revision} ${key}`}
        empty="No changes yet. They appear here as clients write."
        columns={[
          { name: "Key", isTitle: true, width: 30, cell: ({ key }) => <KeyLink db={db} name={key} /> },
          { name: "Time", cell: ({ atMs }) => clock(atMs) },
          { name: "Revision", isNumber: true, cell: ({ revision }) => number(revision) },
          { name: "Change", cell: ({ what }) => what },
          {
            name: "Value",
            width: 45,
            cell: ({ value }) =>
              value && (
                <code class="clamped">
                  <Wrapped text={value} />
                </code>
              ),
          },
        ]}
      />
    </section>
  );
}

interface WatchListener {
  begun(): void;
  changed(changes: Change[]): void;
  failed(failure: unknown): void;
}

async function watchChanges(
  db: number,
  prefix: string,
  revision: { current: number | undefined },
  signal: AbortSignal,
  listener: WatchListener,
): Promise<void> {
  while (!signal.aborted) {
    const since = revision.current === undefined ? [] : ["SINCE", revision.current];
    try {
      await follow(cluster.base, db, ["WATCHKEYS", "PREFIX", prefix, ...since], signal, (line) => {
        if ("reply" in line) {
          const begun = pairs(line.reply).find(([name]) => name === "revision");
          if (begun === undefined) throw new Failure(shown(line.reply));
          revision.current = Number(begun[1]);
          listener.begun();
          return;
        }
        const [what, , upTo, list] = line.push;
        // Any other push means that the history has been compacted, so the missed changes are no longer
        // available.
        if (what !== "changes") throw new Failure(shown(line.push));
        revision.current = Number(upTo);
        const changes = items(list).map(changeOf);
        if (changes.length > 0) listener.changed(changes);
      });
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof Failure && error.message.includes("COMPACTED")) revision.current = undefined;
      listener.failed(error);
      if (error instanceof Failure && error.needsLogin) return;
    }
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}

function changeOf(change: Value): Change {
  const [revision, key = null, now = null, before = null] = items(change);
  const [type, value = null] = items(now);
  const what =
    now === null ? "deleted" : `${before === null ? "created" : "updated"}, ${typeLabel(shown(type!))}`;
  return {
    atMs: Date.now(),
    revision: Number(revision),
    key: bytesOf(key),
    what,
    value: shown(value).slice(0, 500),
  };
}
