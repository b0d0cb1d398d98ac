import { useMemo, useRef, useState } from "preact/hooks";
import { editableBytesMax } from "../editor/editor.ts";
import { DocumentEditor } from "../editor/json-editor.tsx";
import { discardInput, ValueEditor } from "../editor/value-editor.tsx";
import { type Bytes, keyLabel } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { bytes } from "../parts/format.ts";
import type { StateStore } from "../parts/retained.ts";
import { formatDocument, writeDocument } from "./documents.ts";
import { type Draft, drafts } from "./drafts.ts";
import { documentType } from "./types.tsx";
import { writeString } from "./writes.ts";

interface ValueProps {
  readonly db: number;
  readonly name: Bytes;
  readonly type: string;
  /** The string, or the compact text of the document, that was last read. */
  readonly stored: Bytes;
  readonly draft: Draft | undefined;
  readonly isLeaseKnown: boolean;
  readonly saved: (value: Bytes) => void;
  readonly reload: () => void;
}

/** Shows a string or a JSON document, and lets the user edit it as a whole. */
export function WholeValue({ db, name, type, stored, draft, isLeaseKnown, saved, reload }: ValueProps) {
  const [isConfirming, setConfirming] = useState(false);
  const [editorState] = useState<StateStore>(draft?.editorState ?? new Map());
  const isDocument = type === documentType;
  const base = draft?.base ?? stored;
  const isOutdated = base !== stored || draft?.hasConflict === true;
  const isTruncated = base.length > editableBytesMax;
  const unedited = useMemo(() => {
    // Drop the last character of a truncated value, since it may be incomplete.
    const whole = isTruncated ? stored.replace(/[\xc0-\xf4][\x80-\xbf]{0,3}$/, "") : stored;
    return isDocument ? formatDocument(whole) : whole;
  }, [stored, isDocument, isTruncated]);
  const value = draft?.value ?? unedited;
  const change = isTruncated
    ? undefined
    : (typed: Bytes) => drafts.set({ ...draft, db, name, type, base, editorState, value: typed });
  // The editor starts again when a draft ends, or when another value is loaded while there is no draft.
  const editor = useRef({ version: 0, source: draft ?? stored }).current;
  if (draft === undefined && editor.source !== stored) {
    editor.version++;
    discardInput(editorState);
  }
  editor.source = draft ?? stored;
  return (
    <>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setConfirming(true);
        }}
      >
        {isTruncated && (
          <p class="notice">
            Only the first {bytes(editableBytesMax)} is shown, so this value cannot be edited here.
            {isDocument && " Use JSON.GET and JSON.SET with a path in the console."}
          </p>
        )}
        {isOutdated && (
          <p class="notice">
            The stored value has changed since you began this edit, so it cannot be saved. Copy what you need,
            then reload.
          </p>
        )}
        {isDocument ? (
          <DocumentEditor label="Document" value={value} change={change} />
        ) : (
          <ValueEditor
            label="Value"
            version={editor.version}
            state={editorState}
            value={value}
            change={change}
          />
        )}
        {draft && (
          <div class="buttons">
            <button type="submit" class="main" disabled={isOutdated}>
              Save
            </button>
            <button
              type="button"
              onClick={() => {
                drafts.discard(db, name);
                if (isOutdated) reload();
              }}
            >
              Undo
            </button>
          </div>
        )}
      </form>
      {isConfirming && (
        <Dialog
          {...{ title: `Overwrite ${keyLabel(name)}?`, action: "Overwrite", isDangerous: true }}
          close={() => setConfirming(false)}
          conflicted={() => draft && drafts.set({ ...draft, hasConflict: true })}
          act={async () => {
            const written = await (isDocument ? writeDocument : writeString)(db, name, base, value);
            drafts.discard(db, name);
            saved(written);
          }}
        >
          <p>The value will be replaced on all members. The key keeps its TTL.</p>
          {!isLeaseKnown && !isDocument && (
            <p class="notice">
              LEASE ID is not available to this user. If the key has a lease, saving detaches it.
            </p>
          )}
        </Dialog>
      )}
    </>
  );
}

/** Shows an unsaved edit whose key has been deleted, has another type, or cannot be read. */
export function OrphanedDraft({ db, name, value }: Draft) {
  return (
    <>
      <p class="notice">
        Your edit cannot be saved, because the original value is not available. You can still copy it.
      </p>
      <ValueEditor label="Unsaved edit" value={value} change={undefined} />
      <div class="buttons">
        <button type="button" onClick={() => drafts.discard(db, name)}>
          Discard
        </button>
      </div>
    </>
  );
}
