import { useLayoutEffect, useState } from "preact/hooks";
import { editableBytesMax } from "../editor/editor.ts";
import { ValueEditor } from "../editor/value-editor.tsx";
import { type Bytes, keyLabel } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { bytes } from "../parts/format.ts";
import { writeString } from "./writes.ts";

interface StringProps {
  readonly db: number;
  readonly name: Bytes;
  /** The value that was last read. */
  readonly stored: Bytes;
  /** Unsaved changes are discarded when this changes. */
  readonly discards: number;
  readonly isLeaseKnown: boolean;
  readonly edited: () => void;
}

interface Draft {
  /** The value on which the edit is based. Saving fails if the key has another one by then. */
  readonly base: Bytes;
  readonly value: Bytes;
  readonly isTouched: boolean;
  readonly version: number;
}

/** Shows a string value and lets the user edit it. */
export function StringValue({ db, name, stored, discards, isLeaseKnown, edited }: StringProps) {
  const [draft, setDraft] = useState<Draft>({ base: stored, value: stored, isTouched: false, version: 0 });
  const [isConfirming, setConfirming] = useState(false);
  const reset = (): void =>
    setDraft(({ version }) => ({ base: stored, value: stored, isTouched: false, version: version + 1 }));
  useLayoutEffect(() => {
    if (draft.isTouched) reset();
  }, [discards]);
  useLayoutEffect(() => {
    if (!draft.isTouched && draft.base !== stored) reset();
  }, [stored]);
  const isTruncated = draft.base.length > editableBytesMax;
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
        <ValueEditor
          label="Value"
          version={draft.version}
          value={isTruncated ? draft.value.replace(/[\xc0-\xf4][\x80-\xbf]{0,3}$/, "") : draft.value}
          change={isTruncated ? undefined : (value) => setDraft({ ...draft, value, isTouched: true })}
        />
        {draft.isTouched && (
          <div class="buttons">
            <button type="submit" class="main">
              Save
            </button>
            <button type="button" onClick={reset}>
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
            await writeString(db, name, draft.base, draft.value);
            setDraft({ ...draft, base: draft.value, isTouched: false });
            edited();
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
