import { useEffect, useState } from "preact/hooks";
import type { Text, Value } from "../../src/http/api.ts";
import { call, callAll, Failure, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { login } from "../cluster/login.ts";
import { DatabaseSelect } from "../parts/database-select.tsx";
import { Failed } from "../parts/failed.tsx";
import { bytes, duration } from "../parts/format.ts";
import { useSignal } from "../parts/signal.ts";
import { asText, items, nameOf, shown } from "../parts/text.ts";
import { KeyView } from "./key.tsx";
import { NewKey } from "./new-key.tsx";

interface KeyRow {
  readonly key: Text;
  readonly type: string;
  /** The remaining TTL in milliseconds. Undefined if the key does not expire. */
  readonly ttlMs: number | undefined;
  readonly size: number;
}

interface Search {
  readonly db: number;
  readonly words: string;
  readonly type: string;
}

/** The number of keys that a search tries to find per page. */
const pageKeys = 60;
/**
 * The maximum number of SCAN calls per page. A search with few matches stops there until the user loads more.
 */
const stepsMax = 20;
/** Natural sort order, which puts user:2 before user:10. */
const byName = new Intl.Collator("en", { numeric: true });
const types = ["string", "hash", "list", "set", "zset", "stream"];

/** The key browser: searches for keys, and shows and edits the selected one. */
export function KeysPage() {
  const { credentials } = useSignal(login);
  const [search, setSearch] = useState<Search>({ db: 0, words: "", type: "" });
  const [rows, setRows] = useState<readonly KeyRow[]>([]);
  const [cursor, setCursor] = useState("0");
  const [error, setError] = useState<unknown>();
  const [chosen, setChosen] = useState<Text>();
  const [isAdding, setAdding] = useState(false);
  const [refreshCount, setRefreshCount] = useState(0);
  const [isSearching, setSearching] = useState(true);
  const hasLeader = useSignal(cluster).info?.leader !== undefined;

  async function find(from: string, before: readonly KeyRow[], isWanted: () => boolean): Promise<void> {
    try {
      const found = await scan(search, from);
      if (!isWanted()) return;
      const known = new Set(before.map(({ key }) => nameOf(key)));
      const all = [...before, ...found.rows.filter(({ key }) => !known.has(nameOf(key)))];
      setRows(all.sort((a, b) => byName.compare(shown(a.key), shown(b.key))));
      setCursor(found.cursor);
      setError(undefined);
    } catch (failure) {
      if (isWanted()) setError(failure);
    }
    if (isWanted()) setSearching(false);
  }

  // Searches after a pause in typing, and again when an outage begins or ends.
  useEffect(() => {
    let isWanted = true;
    setSearching(true);
    const timer = setTimeout(() => void find("0", [], () => isWanted), 200);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [search, credentials, refreshCount, hasLeader]);

  const change = (part: Partial<Search>): void => setSearch({ ...search, ...part });
  return (
    <div class={`browser ${chosen === undefined ? "" : "chosen"}`}>
      <section class="found">
        <div class="search">
          <input
            {...{
              type: "search",
              placeholder: "Search: user, or user:*:name",
              "aria-label": "Search for keys",
            }}
            value={search.words}
            onInput={(event) => change({ words: event.currentTarget.value })}
          />
          <select
            aria-label="Type"
            value={search.type}
            onChange={(event) => change({ type: event.currentTarget.value })}
          >
            <option value="">all types</option>
            {types.map((type) => (
              <option key={type}>{type}</option>
            ))}
          </select>
          <DatabaseSelect
            db={search.db}
            choose={(db) => {
              setChosen(undefined);
              change({ db });
            }}
          />
        </div>
        <Failed error={error} />
        <ul class="keys">
          {rows.map(({ key, type, ttlMs, size }) => (
            <li key={nameOf(key)}>
              <button
                type="button"
                aria-current={chosen !== undefined && nameOf(chosen) === nameOf(key)}
                onClick={() => setChosen(key)}
              >
                <strong>{shown(key) || "(empty name)"}</strong>
                <span>{type}</span>
                <span>{bytes(size)}</span>
                <span>{ttlMs === undefined ? "" : `expires in ${duration(ttlMs)}`}</span>
              </button>
            </li>
          ))}
        </ul>
        {rows.length === 0 && isSearching && <p class="remark">Waiting for the cluster…</p>}
        {rows.length === 0 && !isSearching && error === undefined && cursor === "0" && (
          <p class="remark">No key is found.</p>
        )}
        <div class="buttons">
          {cursor !== "0" && (
            <button type="button" onClick={() => void find(cursor, rows, () => true)}>
              Look for more
            </button>
          )}
          <button type="button" onClick={() => setAdding(true)}>
            New key
          </button>
        </div>
      </section>
      {chosen === undefined ? (
        <p class="nothing">Select a key to view its value.</p>
      ) : (
        <KeyView
          key={nameOf(chosen)}
          {...{
            db: search.db,
            name: chosen,
            close: () => setChosen(undefined),
            changed: () => setRefreshCount(refreshCount + 1),
          }}
        />
      )}
      {isAdding && (
        <NewKey
          db={search.db}
          close={() => setAdding(false)}
          made={(key) => {
            setChosen(key);
            setRefreshCount(refreshCount + 1);
          }}
        />
      )}
    </div>
  );
}

async function scan({ db, words, type }: Search, from: string): Promise<{ rows: KeyRow[]; cursor: string }> {
  const { base } = cluster;
  const pattern = /[*?[]/.test(words) ? words : `*${words.replace(/[\\]/g, "\\\\")}*`;
  const keys: Text[] = [];
  let cursor = from;
  for (let step = 0; step < stepsMax && keys.length < pageKeys; step++) {
    const filter = type === "" ? [] : ["TYPE", type];
    const match = words === "" ? [] : ["MATCH", pattern];
    const reply = items(
      await call(base, db, "SCAN", cursor, ...match, "COUNT", words === "" ? pageKeys : 1000, ...filter),
    );
    cursor = String(asText(reply[0]));
    keys.push(...items(reply[1]).map(asText));
    if (cursor === "0") break;
  }
  if (keys.length === 0) return { rows: [], cursor };
  const shownKeys = keys.slice(0, 300);
  const info = await callAll(
    ...[base, db],
    shownKeys.flatMap((key) => [
      ["TYPE", key],
      ["PTTL", key],
      ["MEMORY", "USAGE", key],
    ]),
  );
  // A user may lack permission for a key. Any other error means that the list would be wrong.
  const failed = info.filter(isError).find(({ error }) => !error.startsWith("NOPERM"));
  if (failed !== undefined) throw new Failure(failed.error);
  const rows = shownKeys.map((key, i) => {
    const [type, ttl, size] = info.slice(3 * i, 3 * i + 3);
    return {
      key,
      type: textOf(type),
      ttlMs: Number(ttl) >= 0 ? Number(ttl) : undefined,
      size: Number(size) || 0,
    };
  });
  return { rows: rows.filter(({ type }) => type !== "none"), cursor };
}

function textOf(value: Value | undefined): string {
  return value === undefined || isError(value) ? "?" : shown(value);
}
