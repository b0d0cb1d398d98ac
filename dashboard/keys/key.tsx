import { useRef, useState } from "preact/hooks";
import { type Bytes, keyLabel } from "../parts/bytes.ts";
import { Segments } from "../parts/controls.tsx";
import { useExpiry } from "../parts/countdown.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { useLoad } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { keyUrl } from "../parts/route.ts";
import { useSignal } from "../parts/signal.ts";
import { Wrapped } from "../parts/wrapped.tsx";
import { QueueNotice } from "../queues/queues.tsx";
import { readContent } from "./content.ts";
import { drafts } from "./drafts.ts";
import { EditDialog, RemoveDialog, type Selection } from "./element-dialog.tsx";
import { Elements } from "./elements.tsx";
import { Facts } from "./facts.tsx";
import { FilterView } from "./filter.tsx";
import { Groups } from "./groups.tsx";
import { DeleteDialog, RenameDialog, TtlDialog } from "./key-dialogs.tsx";
import { kinds } from "./kinds.ts";
import { documentType, filterType } from "./types.tsx";
import { OrphanedDraft, WholeValue } from "./whole-value.tsx";

interface KeyProps {
  readonly db: number;
  readonly name: Bytes;
  /** The key is read again when this changes. */
  readonly version: string;
  /** Called after a change to the key's "content", or to the set of "keys". */
  readonly changed: (what: "content" | "keys") => void;
}

/** Shows the selected key, with its editor and actions. */
export function KeyView({ db, name, version, changed }: KeyProps) {
  const { data: content, error, reload, update } = useLoad(() => readContent(db, name), [version]);
  useExpiry([content?.expiresAtMs], reload);
  const lastExpiryMs = useRef<number | undefined>(undefined);
  // The dialogs of elements belong to this view, so that their input outlives the key.
  const [selection, select] = useState<Selection & { readonly isRemoval: boolean }>();
  const draft = useSignal(drafts).get(db, name);
  const [dialog, setDialog] = useState<"delete" | "ttl" | "rename" | "discard">();
  const [tab, setTab] = useRetained<"Entries" | "Groups">(`tab ${db} ${name}`, "Entries");
  const title = keyLabel(name);
  const edited = (): void => {
    reload();
    changed("content");
  };
  // Even a canceled dialog may have met a conflict, or have left a write unconfirmed.
  const close = (): void => {
    setDialog(undefined);
    select(undefined);
    if (dialog === "delete" || dialog === "rename") changed("keys");
    else edited();
  };
  const exists = content !== undefined && content.type !== "none";
  if (exists) lastExpiryMs.current = content.expiresAtMs;
  const hasExpired = lastExpiryMs.current !== undefined && lastExpiryMs.current <= Date.now();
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
            This key no longer exists in database {db}.{" "}
            {hasExpired ? "It has expired." : "It may have been deleted or have expired."}
          </p>
        )}
        {isOrphaned && (
          <OrphanedDraft draft={draft} isGone={content?.type === "none"} edited={() => changed("keys")} />
        )}
        {content?.type === documentType && content.value === undefined && (
          <p class="notice">
            This document is too large to show. Use JSON.GET and JSON.SET with a path in the console.
          </p>
        )}
        {content?.value !== undefined && !isOrphaned && (
          <WholeValue
            key={content.type}
            {...{ db, name, draft, edited, type: content.type, stored: content.value }}
            saved={(value) => update({ ...content, value })}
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
          kind && (
            <Elements
              key={content.type}
              {...part}
              kind={kind}
              open={(row, isRemoval) => select({ type: content.type, row, isRemoval })}
            />
          )
        )}
      </div>
      {dialog === "discard" && (
        <Dialog
          {...{ title: "Discard your edit?", action: "Discard", isDangerous: true, close }}
          act={() => drafts.discard(db, name)}
        >
          <p>Reloading replaces your unsaved edit with the stored value.</p>
        </Dialog>
      )}
      {dialog === "delete" && <DeleteDialog {...{ db, name, reload, close, content: content! }} />}
      {dialog === "ttl" && <TtlDialog {...{ db, name, reload, close, content: content! }} />}
      {dialog === "rename" && <RenameDialog {...{ db, name, reload, close, content: content! }} />}
      {selection?.isRemoval === false && <EditDialog {...{ db, name, close, ...selection }} />}
      {selection?.isRemoval && <RemoveDialog {...{ db, name, close, ...selection }} />}
    </section>
  );
}
