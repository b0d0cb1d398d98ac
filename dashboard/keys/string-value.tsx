import { useRef, useState } from "preact/hooks";
import { editableBytesMax } from "../editor/editor.ts";
import { discardInput, ValueEditor } from "../editor/value-editor.tsx";
import { type Bytes, keyLabel } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { bytes } from "../parts/format.ts";
import type { StateStore } from "../parts/retained.ts";
import { type Draft, drafts } from "./drafts.ts";
import { writeString } from "./writes.ts";

interface StringProps {
  readonly db: number;
  readonly name: Bytes;
  /** The value that was last read. */
  readonly stored: Bytes;
  readonly draft: Draft | undefined;
  readonly isLeaseKnown: boolean;
  readonly saved: (value: Bytes) => void;
}

/** Shows a string value and lets the user edit it. */
export function StringValue({ db, name, stored, draft, isLeaseKnown, saved }: StringProps) {
  const [isConfirming, setConfirming] = useState(false);
  const [editorState] = useState<StateStore>(draft?.editorState ?? new Map());
  const { base, value } = draft ?? { base: stored, value: stored };
  // The editor starts again when a draft ends, or when another value is loaded while there is no draft.
  const editor = useRef({ version: 0, source: draft ?? stored }).current;
  if (draft === undefined && editor.source !== stored) {
    editor.version++;
    discardInput(editorState);
  }
  editor.source = draft ?? stored;
  const isTruncated = base.length > editableBytesMax;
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
          </p>
        )}
        {base !== stored && (
          <p class="notice">
            The stored value has changed since you began this edit, so it cannot be saved. Copy what you need,
            then reload.
          </p>
        )}
        <ValueEditor
          label="Value"
          version={editor.version}
          state={editorState}
          value={isTruncated ? value.replace(/[\xc0-\xf4][\x80-\xbf]{0,3}$/, "") : value}
          change={
            isTruncated ? undefined : (typed) => drafts.set({ db, name, base, editorState, value: typed })
          }
        />
        {draft && (
          <div class="buttons">
            <button type="submit" class="main">
              Save
            </button>
            <button type="button" onClick={() => drafts.discard(db, name)}>
              Undo
            </button>
          </div>
        )}
      </form>
      {isConfirming && (
        <Dialog
          {...{ title: `Overwrite ${keyLabel(name)}?`, action: "Overwrite", isDangerous: true }}
          close={() => setConfirming(false)}
          act={async () => {
            await writeString(db, name, base, value);
            drafts.discard(db, name);
            saved(value);
          }}
        >
          <p>The value will be replaced on all members. The key keeps its TTL.</p>
          {!isLeaseKnown && (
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
        Your edit cannot be saved, because the string is not available. You can still copy it.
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
