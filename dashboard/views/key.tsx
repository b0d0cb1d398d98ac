import { useEffect, useState } from "preact/hooks";
import type { Text, Value } from "../../src/http/api.ts";
import { type Argument, call, callAll, Failure, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { bytes, count, duration, number } from "../parts/format.ts";
import { nameOf, shown } from "../parts/text.ts";
import { type Kind, kinds, type Row } from "./kinds.ts";

interface KeyProps {
  readonly db: number;
  readonly name: Text;
  readonly close: () => void;
  /** Called after the key has been modified, so that the key list can be refreshed. */
  readonly changed: () => void;
}

/** A key's metadata and the part of its value that is displayed. */
interface Content {
  readonly type: string;
  readonly ttlMs: number;
  readonly size: number;
  /** The number of elements in a collection, or of bytes in a string. */
  readonly length: number;
  readonly value: Value;
}

/** Strings longer than this are truncated and cannot be edited. */
const shownBytes = 100_000;
const firstRows = 100;

export function KeyView({ db, name, close, changed }: KeyProps) {
  const [content, setContent] = useState<Content>();
  const [error, setError] = useState<unknown>();
  const [rowsMax, setRowsMax] = useState(firstRows);
  const [asks, setAsks] = useState<"delete" | "ttl">();
  const load = (): void =>
    void read(db, name, rowsMax).then((found) => {
      setContent(found);
      setError(undefined);
    }, setError);
  useEffect(load, [db, nameOf(name), rowsMax]);

  /** Executes a write command, then reloads the key. */
  async function change(...words: readonly Argument[]): Promise<void> {
    await call(cluster.base, db, ...words);
    load();
    changed();
  }

  const title = shown(name) || "(empty name)";
  if (content === undefined)
    return (
      <section class="key">
        {error === undefined ? <p class="remark">Waiting for the cluster…</p> : <Failed error={error} />}
      </section>
    );
  const kind = kinds[content.type];
  return (
    <section class="key">
      <button type="button" class="quiet back" onClick={close}>
        ← Keys
      </button>
      <h2>{title}</h2>
      <Failed error={error} />
      {content.type === "none" ? (
        <p>This key no longer exists: it was deleted or has expired.</p>
      ) : (
        <>
          <p class="remark">
            {content.type}, {kind === undefined ? bytes(content.length) : count(content.length, ...kind.unit)}
            , {bytes(content.size)} of memory,{" "}
            {content.ttlMs < 0 ? "no TTL" : `expires in ${duration(content.ttlMs)}`}
          </p>
          {kind === undefined ? (
            <StringValue {...{ name, content, db, done: () => [load(), changed()] }} />
          ) : (
            <Elements
              {...{ kind, name, content, change, setError }}
              showMore={() => setRowsMax(rowsMax * 5)}
            />
          )}
          <div class="buttons">
            <button type="button" onClick={() => setAsks("ttl")}>
              Set TTL
            </button>
            <button type="button" onClick={load}>
              Reload
            </button>
            <button type="button" class="quiet" onClick={() => setAsks("delete")}>
              Delete
            </button>
          </div>
        </>
      )}
      {asks === "delete" && (
        <Dialog
          {...{ title: `Delete ${title}?`, action: "Delete", isDangerous: true }}
          close={() => setAsks(undefined)}
          act={() => change("DEL", name)}
        >
          <p>The key will be permanently deleted from all members.</p>
        </Dialog>
      )}
      {asks === "ttl" && (
        <Dialog
          {...{ title: `Set the TTL of ${title}`, action: "Save" }}
          close={() => setAsks(undefined)}
          act={(form) => {
            const seconds = String(form.get("seconds")).trim();
            return seconds === "" ? change("PERSIST", name) : change("EXPIRE", name, seconds);
          }}
        >
          <label>
            TTL in seconds (leave empty for no expiry)
            <input name="seconds" inputMode="numeric" pattern="\d*" autocomplete="off" />
          </label>
        </Dialog>
      )}
    </section>
  );
}

async function read(db: number, name: Text, rowsMax: number): Promise<Content> {
  const { base } = cluster;
  const [type = null, ttl, size] = await callAll(base, db, [
    ["TYPE", name],
    ["PTTL", name],
    ["MEMORY", "USAGE", name],
  ]);
  if (isError(type)) throw new Failure(type.error);
  const kind = kinds[shown(type)];
  const [length = 0, value = null] = await callAll(
    ...[base, db],
    kind === undefined
      ? [
          ["STRLEN", name],
          ["GETRANGE", name, 0, shownBytes - 1],
        ]
      : [[kind.count, name], kind.read(name, rowsMax)],
  );
  const failed = [length, value].find(isError);
  if (shown(type) !== "none" && failed !== undefined) throw new Failure(failed.error);
  return {
    type: shown(type),
    ttlMs: Number(ttl),
    size: Number(size) || 0,
    length: Number(length),
    value,
  };
}

interface StringProps {
  readonly name: Text;
  readonly content: Content;
  readonly db: number;
  readonly done: () => void;
}

/**
 * Shows a string value and lets the user edit it. Saving fails if another client has changed the value in the
 * meantime.
 */
function StringValue({ name, content, db, done }: StringProps) {
  const { value, length } = content;
  const [text, setText] = useState(typeof value === "string" ? value : "");
  const [isAsking, setAsking] = useState(false);
  useEffect(() => setText(typeof value === "string" ? value : ""), [value]);
  if (length > shownBytes || typeof value !== "string")
    return (
      <>
        <pre class="value">{shown(value)}</pre>
        {length > shownBytes && <p class="remark">Showing the first {number(shownBytes)} bytes.</p>}
      </>
    );
  const save = async (): Promise<void> => {
    const reply = await call(cluster.base, db, "SET", name, text, "IFEQ", value, "KEEPTTL");
    if (reply === null) throw new Failure("Another client has changed this key. Reload it and try again.");
    done();
  };
  return (
    <>
      <textarea
        {...{ "aria-label": "Value", value: text, spellcheck: false }}
        rows={Math.min(20, Math.max(3, text.split("\n").length + 1))}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      {isAsking && (
        <Dialog
          {...{
            title: `Overwrite ${shown(name) || "(empty name)"}?`,
            action: "Overwrite",
            isDangerous: true,
          }}
          close={() => setAsking(false)}
          act={save}
        >
          <p>The current value will be permanently replaced on all members.</p>
        </Dialog>
      )}
      {text !== value && (
        <div class="buttons">
          <button type="button" class="main" onClick={() => setAsking(true)}>
            Save
          </button>
          <button type="button" onClick={() => setText(value)}>
            Undo
          </button>
        </div>
      )}
    </>
  );
}

interface ElementsProps {
  readonly kind: Kind;
  readonly name: Text;
  readonly content: Content;
  readonly change: (...words: readonly Argument[]) => Promise<void>;
  readonly showMore: () => void;
}

function Elements({ kind, name, content, change, showMore }: ElementsProps) {
  const [removed, setRemoved] = useState<Row>();
  const [isAdding, setAdding] = useState(false);
  const rows = kind.rows(content.value, name);
  const [one] = kind.unit;
  return (
    <>
      <div class="wide">
        <table>
          <thead>
            <tr>
              {(content.type === "stream" ? ["ID", "Fields"] : kind.columns).map((column) => (
                <th key={column}>{column}</th>
              ))}
              <th aria-label="Remove" />
            </tr>
          </thead>
          <tbody>
            {rows.map((row, i) => (
              <tr key={`${i} ${nameOf(row.cells[0]!)}`}>
                {row.cells.map((cell, at) => (
                  <td key={kind.columns[at]}>{shown(cell)}</td>
                ))}
                <td>
                  <button type="button" class="quiet small" onClick={() => setRemoved(row)}>
                    Remove
                  </button>
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <div class="buttons">
        {rows.length < content.length && (
          <button type="button" onClick={showMore}>
            Show more than {rows.length}
          </button>
        )}
        <button type="button" onClick={() => setAdding(true)}>
          Add {/^[aeiou]/.test(one) ? "an" : "a"} {one}
        </button>
      </div>
      {removed !== undefined && (
        <Dialog
          {...{ title: `Remove this ${one}?`, action: "Remove", isDangerous: true }}
          close={() => setRemoved(undefined)}
          act={() => change(...removed.remove)}
        >
          <pre>{removed.cells.map(shown).join("\n")}</pre>
        </Dialog>
      )}
      {isAdding && (
        <Dialog
          {...{ title: `Add ${/^[aeiou]/.test(one) ? "an" : "a"} ${one}`, action: "Add" }}
          close={() => setAdding(false)}
          act={(form) =>
            change(
              ...kind.add(
                name,
                kind.columns.map((column) => String(form.get(column))),
              ),
            )
          }
        >
          {kind.columns.map((column) => (
            <label key={column}>
              {column}
              <input name={column} autocomplete="off" />
            </label>
          ))}
        </Dialog>
      )}
    </>
  );
}
