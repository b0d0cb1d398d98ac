import type { ComponentChildren } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { call } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, compareNames, keyLabel, label } from "../parts/bytes.ts";
import { Icon, Pager } from "../parts/controls.tsx";
import { Countdown } from "../parts/countdown.tsx";
import { Failed } from "../parts/failed.tsx";
import { bytes, count, number } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { keyUrl } from "../parts/route.ts";
import { type Details, useDetails } from "./details.ts";
import type { Entry, Level, Query } from "./level.ts";
import { isGlob } from "./pattern.ts";
import { TypeBadge } from "./types.tsx";
import { type LevelScan, useLevel } from "./use-level.ts";

interface ListProps {
  readonly query: Query;
  readonly chosen: Bytes | undefined;
  /** Changes when keys may have been created or deleted. */
  readonly version: string;
  /** The number of edits, which change the size or TTL of a key. */
  readonly edits: number;
}

interface LevelProps extends ListProps {
  readonly prefix: Bytes;
  /** Whether all folders start open, because there are only a few keys. */
  readonly isSmall: boolean;
  /** All keys of the level above, if they are known. */
  readonly known?: readonly Bytes[] | undefined;
}

const firstRows = 200;
const blockRows = 100;
const smallTreeKeys = 20;

/** The keys that match a query, as a prefix tree or a flat list. `children` are shown next to their number. */
export function KeyList(props: ListProps & { readonly children: ComponentChildren }) {
  const { query, version, children } = props;
  const scan = useLevel(query, "", version);
  const { level } = scan;
  const { data: total } = useLoad(
    async () => Number(await call(cluster.base, query.db, "DBSIZE")),
    [version],
  );
  const isSmall = level?.status === "complete" && level.matched <= smallTreeKeys;
  return (
    <>
      <div class="summary">
        <span role="status">{level && summaryOf(level, total)}</span>
        {children}
      </div>
      <div class="scroll">
        <Entries {...{ ...props, scan, isSmall, prefix: "" }} />
        {level?.status === "complete" && level.matched === 0 && scan.error === undefined && (
          <p class="empty">{emptyText(query)}</p>
        )}
      </div>
    </>
  );
}

function summaryOf({ matched, scanned, status }: Level, total: number | undefined): string {
  if (status === "complete") return count(matched, "key");
  const progress = total ? ` · ${Math.min(99, Math.floor((100 * scanned) / total))}% scanned` : "";
  return `${number(matched)}+ keys${progress}`;
}

function emptyText({ search, type }: Query): string {
  if (search === "" && type === "") return "This database is empty.";
  if (isGlob(search)) return "No key matches this pattern. To find *, ? or [ itself, put \\ before it.";
  return search === "" ? "No key has this type." : "No key matches. The search is case-sensitive.";
}

function Entries(props: LevelProps & { readonly scan: LevelScan }) {
  const { query, prefix, chosen, version, edits, scan } = props;
  const { level, cursors, move, resume } = scan;
  const [rowsMax, setRowsMax] = useState(firstRows);
  const { folders, keys } = useMemo(() => {
    // A prefix with one key sorts among the prefixes, but is listed with the keys.
    const entries = level?.entries ?? [];
    const folders = entries.filter(({ count }) => count > 1).slice(0, rowsMax);
    const keys = entries.flatMap(({ count, key }) => (count === 1 ? [key] : [])).sort(compareNames);
    return { folders, keys: keys.slice(0, rowsMax - folders.length) };
  }, [level, rowsMax]);
  const { details, error } = useDetails(query.db, keys, `${version} ${edits}`);
  if (level === undefined)
    return scan.error === undefined ? (
      <p class="more">Waiting for the cluster…</p>
    ) : (
      <Failed error={scan.error} />
    );
  const hasMoreRows = level.entries.length > rowsMax;
  const next = level.hasNextPage && level.status === "complete" ? level.entries.at(-1) : undefined;
  return (
    <>
      <Failed error={scan.error ?? error} />
      <ul class={prefix === "" ? "keys" : undefined}>
        {folders.map((entry) => (
          <Folder
            key={`folder ${entry.name}`}
            {...props}
            entry={entry}
            known={level.keys}
            isExact={level.status === "complete"}
          />
        ))}
        {Array.from({ length: Math.ceil(keys.length / blockRows) }, (_, i) => (
          <KeyBlock
            key={`block ${i}`}
            names={keys.slice(i * blockRows, (i + 1) * blockRows)}
            {...{ db: query.db, prefix, details, chosen }}
          />
        ))}
      </ul>
      {level.status === "scanning" && prefix !== "" && <p class="more">Scanning…</p>}
      {(hasMoreRows || level.status === "paused") && (
        <p class="more">
          <button
            type="button"
            onClick={() => {
              if (hasMoreRows) setRowsMax(rowsMax * 2);
              if (level.status === "paused") resume();
            }}
          >
            Look for more
          </button>
          {level.status === "paused" && ` Paused after about ${number(level.scanned)} keys.`}
        </p>
      )}
      {!hasMoreRows && <Pager {...{ cursors, next, move }} />}
    </>
  );
}

function Folder(props: LevelProps & { readonly entry: Entry; readonly isExact: boolean }) {
  const { query, entry, prefix, chosen, isSmall, isExact } = props;
  const hasChosen = chosen?.startsWith(entry.name) === true;
  const [isOpen, setOpen] = useRetained(
    `folder ${JSON.stringify(query)} ${entry.name}`,
    isSmall || hasChosen,
  );
  useEffect(() => {
    if (hasChosen) setOpen(true);
  }, [chosen]);
  return (
    <li class="folder">
      <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        <Icon name="chevron" />
        <Icon name="folder" />
        <span class="key-name">{label(entry.name.slice(prefix.length))}</span>{" "}
        <span class="count">
          {number(entry.count)}
          {!isExact && "+"}
        </span>
      </button>
      {isOpen && <FolderContents {...props} prefix={entry.name} />}
    </li>
  );
}

function FolderContents(props: LevelProps) {
  const scan = useLevel(props.query, props.prefix, props.version, props.known);
  return (
    <div class="nested">
      <Entries {...props} scan={scan} />
    </div>
  );
}

interface KeyBlockProps {
  readonly db: number;
  readonly names: readonly Bytes[];
  readonly prefix: Bytes;
  readonly details: ReadonlyMap<Bytes, Details>;
  readonly chosen: Bytes | undefined;
}

/**
 * Consecutive rows, which the browser skips while they are off screen. With `content-visibility` on each row
 * instead, Chromium needs seconds to remove a full page.
 */
function KeyBlock({ db, names, prefix, details, chosen }: KeyBlockProps) {
  return useMemo(
    () => (
      <li class="key-block" style={{ "--rows": names.length }}>
        <ul>
          {names.map((name) => (
            <KeyRow
              key={`key ${name}`}
              {...{ db, name, prefix, details: details.get(name), isChosen: name === chosen }}
            />
          ))}
        </ul>
      </li>
    ),
    [chosen, ...names, ...names.map((name) => details.get(name))],
  );
}

interface KeyRowProps {
  readonly db: number;
  readonly name: Bytes;
  readonly prefix: Bytes;
  readonly details: Details | undefined;
  readonly isChosen: boolean;
}

function KeyRow({ db, name, prefix, details, isChosen }: KeyRowProps) {
  const element = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (isChosen) element.current!.scrollIntoView({ block: "nearest" });
  }, [isChosen]);
  return useMemo(() => {
    const hidden = name === prefix ? "" : prefix;
    const { type = "", expiresAtMs, size = 0 } = details ?? {};
    return (
      <li ref={element}>
        <button
          type="button"
          title={label(name)}
          aria-current={isChosen}
          onClick={() => location.assign(keyUrl(db, name))}
        >
          <strong class="key-name">
            {hidden !== "" && <span class="unseen">{label(hidden)}</span>}
            {keyLabel(name.slice(hidden.length))}
          </strong>{" "}
          <TypeBadge type={type} />{" "}
          <span class="ttl">
            {expiresAtMs !== undefined && (
              <Countdown expiresAtMs={expiresAtMs} format={(time) => `TTL ${time.split(" ", 2).join(" ")}`} />
            )}
          </span>{" "}
          <span class="size">{size > 0 && bytes(size)}</span>
        </button>
      </li>
    );
  }, [details, isChosen]);
}
