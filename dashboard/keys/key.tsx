import { useState } from "preact/hooks";
import { type Argument, call, callAll, Failure, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { editableBytesMax } from "../editor/editor.ts";
import { TextEditor } from "../editor/text-editor.tsx";
import { type Bytes, bytesOf, keyLabel, wire } from "../parts/bytes.ts";
import { Segments } from "../parts/controls.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { bytes, count, duration } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { keyUrl } from "../parts/route.ts";
import { useSignal } from "../parts/signal.ts";
import { shown } from "../parts/text.ts";
import { Wrapped } from "../parts/wrapped.tsx";
import { QueueNotice } from "../queues/queues.tsx";
import { type Details, detailCommands, detailsOf } from "./details.ts";
import { readDocument } from "./documents.ts";
import { drafts } from "./drafts.ts";
import { Elements } from "./elements.tsx";
import { FilterView } from "./filter.tsx";
import { Groups } from "./groups.tsx";
import { kinds } from "./kinds.ts";
import { documentType, filterType, typeLabel } from "./types.tsx";
import { OrphanedDraft, WholeValue } from "./whole-value.tsx";

interface KeyProps {
  readonly db: number;
  readonly name: Bytes;
  /** The key is read again when this changes. */
  readonly hasLeader: boolean;
  /** Called after a change to the key's "content", or to the set of "keys". */
  readonly changed: (what: "content" | "keys") => void;
}

interface Content extends Details {
  /** The number of elements in a collection, or of bytes in a string or a document's text, if known. */
  readonly length: number | undefined;
  /** The ID of the key's lease, "" if it has none, or undefined if it cannot be read. */
  readonly lease: string | undefined;
  /**
   * The start of a string or of a document's text, which is longer than `editableBytesMax` if the whole is.
   * Undefined for other types, and for a document that is too large to load.
   */
  readonly value: Bytes | undefined;
}

/** Shows the selected key, with its editor and actions. */
export function KeyView({ db, name, hasLeader, changed }: KeyProps) {
  const { data: content, error, reload, update } = useLoad(() => read(db, name), [hasLeader]);
  const draft = useSignal(drafts).get(db, name);
  const [dialog, setDialog] = useState<"delete" | "ttl" | "rename" | "discard">();
  const [tab, setTab] = useRetained<"Entries" | "Groups">(`tab ${db} ${name}`, "Entries");
  const title = keyLabel(name);
  const close = (): void => setDialog(undefined);
  const edited = (): void => {
    reload();
    changed("content");
  };
  const exists = content !== undefined && content.type !== "none";
  const kind = content && kinds[content.type];
  const isOrphaned =
    draft !== undefined &&
    (content ? content.type !== draft.type || content.value === undefined : error !== undefined);
  const part = { db, name, edited, version: content };
  return (
    <section class="key">
      <header>
        <a class="back" href={keyUrl(db)}>
          ← Back
        </a>
        <h2>
          <Wrapped text={title} />
        </h2>
        {exists && <Facts {...content} />}
        <div class="buttons">
          <button type="button" onClick={() => (draft ? setDialog("discard") : edited())}>
            Reload
          </button>
          {exists && (
            <>
              <button type="button" onClick={() => setDialog("ttl")}>
                Set TTL
              </button>
              <button type="button" onClick={() => setDialog("rename")}>
                Rename
              </button>
              <button type="button" class="risky" onClick={() => setDialog("delete")}>
                Delete
              </button>
            </>
          )}
        </div>
      </header>
      <div class="content">
        <Failed error={error} />
        {content === undefined && error === undefined && <p class="empty">Waiting for the cluster…</p>}
        {content?.type === "none" && (
          <p class="empty">
            This key no longer exists in database {db}. It may have been deleted or have expired.
          </p>
        )}
        {isOrphaned && <OrphanedDraft {...draft} />}
        {content?.type === documentType && content.value === undefined && (
          <p class="notice">
            This document is too large to show. Use JSON.GET and JSON.SET with a path in the console.
          </p>
        )}
        {content?.value !== undefined && !isOrphaned && (
          <WholeValue
            key={content.type}
            {...{ db, name, draft, reload, type: content.type, stored: content.value }}
            saved={(value) => {
              update({ ...content, value });
              edited();
            }}
            isLeaseKnown={content.lease !== undefined}
          />
        )}
        {content?.type === filterType && <FilterView {...part} />}
        {content?.type === "stream" && <QueueNotice db={db} name={name} />}
        {content?.type === "stream" && (
          <Segments<typeof tab> label="Stream" names={["Entries", "Groups"]} chosen={tab} choose={setTab} />
        )}
        {content?.type === "stream" && tab === "Groups" ? (
          <Groups {...part} />
        ) : (
          kind && <Elements key={content.type} {...part} kind={kind} />
        )}
      </div>
      {dialog === "delete" && (
        <Dialog
          {...{ title: `Delete ${title}?`, action: "Delete", isDangerous: true, close }}
          act={async () => {
            await call(cluster.base, db, "DEL", wire(name));
            drafts.discard(db, name);
            reload();
            changed("keys");
          }}
        >
          <p>The key will be permanently deleted from all members.</p>
          {draft && <p>Your unsaved edit will be discarded.</p>}
        </Dialog>
      )}
      {dialog === "discard" && (
        <Dialog
          {...{ title: "Discard your edit?", action: "Discard", isDangerous: true, close }}
          act={() => {
            drafts.discard(db, name);
            edited();
          }}
        >
          <p>Reloading replaces your unsaved edit with the stored value.</p>
        </Dialog>
      )}
      {dialog === "ttl" && <TtlDialog {...{ db, name, close, edited, ttlMs: content?.ttlMs }} />}
      {dialog === "rename" && <RenameDialog {...{ db, name, close }} renamed={() => changed("keys")} />}
    </section>
  );
}

function Facts({ type, length, size, ttlMs, lease }: Content) {
  const unit = kinds[type]?.unit;
  return (
    <ul class="facts">
      <li class={`type ${typeLabel(type)}`}>{typeLabel(type)}</li>
      {length !== undefined && <li>{unit === undefined ? bytes(length) : count(length, ...unit)}</li>}
      {size > 0 && <li>{bytes(size)} in memory</li>}
      {(ttlMs !== undefined || !lease) && (
        <li>{ttlMs === undefined ? "No TTL" : `Expires in ${duration(ttlMs)}`}</li>
      )}
      {lease && (
        <li>
          <a href="#locks">Lease {lease}</a>
        </li>
      )}
    </ul>
  );
}

async function read(db: number, name: Bytes): Promise<Content> {
  const key = wire(name);
  const [lease = null, ...replies] = await callAll(cluster.base, db, [
    ["LEASE", "ID", key],
    ...detailCommands(name),
  ]);
  const details = detailsOf(replies);
  if (details.type === "denied") throw new Failure(shown(replies[0]));
  return {
    ...details,
    ...(await readValue(db, name, details)),
    // Database 0 of a sharded cluster has no leases, and refuses LEASE ID.
    lease: db < cluster.unsplitDatabase ? "" : isError(lease) ? undefined : shown(lease),
  };
}

async function readValue(
  db: number,
  name: Bytes,
  { type, size }: Details,
): Promise<Pick<Content, "length" | "value">> {
  if (type === documentType) {
    const text = await readDocument(db, name, size);
    return { length: text?.length, value: text?.slice(0, editableBytesMax + 1) };
  }
  if (type === filterType) return { length: undefined, value: undefined };
  const [key, kind] = [wire(name), kinds[type]];
  const commands: Argument[][] = kind
    ? [[kind.count, key]]
    : [
        ["STRLEN", key],
        ["GETRANGE", key, 0, editableBytesMax],
      ];
  const [length = 0, value = null] = await callAll(cluster.base, db, commands);
  const failed = [length, value].find(isError);
  if (failed !== undefined) throw new Failure(failed.error);
  return { length: Number(length), value: type === "string" ? bytesOf(value) : undefined };
}

interface KeyDialogProps {
  readonly db: number;
  readonly name: Bytes;
  readonly close: () => void;
}

function TtlDialog(
  props: KeyDialogProps & { readonly ttlMs: number | undefined; readonly edited: () => void },
) {
  const { db, name, close, ttlMs, edited } = props;
  // `ttlMs` dates from when the key was read, so saving it unchanged would extend the TTL.
  const shownSeconds = ttlMs === undefined ? "" : `${Math.ceil(ttlMs / 1000)}`;
  const [seconds, setSeconds] = useState(shownSeconds);
  return (
    <Dialog
      {...{
        title: `Set the TTL of ${keyLabel(name)}`,
        action: "Save",
        isBlocked: seconds === shownSeconds,
        close,
      }}
      act={async () => {
        const words = seconds === "" ? ["PERSIST", wire(name)] : ["EXPIRE", wire(name), seconds];
        await call(cluster.base, db, ...words);
        edited();
      }}
    >
      <label>
        TTL in seconds (leave empty for no expiry)
        <input
          {...{ type: "number", min: 1, value: seconds, autocomplete: "off" }}
          onInput={(event) => setSeconds(event.currentTarget.value)}
        />
      </label>
    </Dialog>
  );
}

function RenameDialog({ db, name, close, renamed }: KeyDialogProps & { readonly renamed: () => void }) {
  const [target, setTarget] = useState(name);
  return (
    <Dialog
      {...{ title: `Rename ${keyLabel(name)}`, action: "Rename", isBlocked: target === name, close }}
      act={async () => {
        if ((await call(cluster.base, db, "RENAMENX", wire(name), wire(target))) === 0)
          throw new Failure("A key with this name already exists. Choose another name.");
        drafts.rename(db, name, target);
        location.replace(keyUrl(db, target));
        renamed();
      }}
    >
      <div class="field">
        New name
        <TextEditor label="New name" isName value={target} change={setTarget} />
      </div>
    </Dialog>
  );
}
