import { useMemo, useRef, useState } from "preact/hooks";
import { editableBytesMax } from "../editor/editor.ts";
import { DocumentEditor } from "../editor/json-editor.tsx";
import { discardInput, ValueEditor } from "../editor/value-editor.tsx";
import { type Bytes, bytesOf, keyLabel } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { bytes } from "../parts/format.ts";
import type { StateStore } from "../parts/retained.ts";
import { creationOf } from "./creation.ts";
import { formatDocument, quotingLineOf } from "./documents.ts";
import { type Draft, drafts } from "./drafts.ts";
import { send } from "./send.ts";
import { documentType } from "./types.tsx";
import { scripted, scripts, stringEdit } from "./writes.ts";

interface ValueProps {
  readonly db: number;
  readonly name: Bytes;
  readonly type: string;
  /** The string, or the compact text of the document, that was last read. */
  readonly stored: Bytes;
  readonly draft: Draft | undefined;
  readonly isLeaseKnown: boolean;
  readonly saved: (value: Bytes) => void;
  /** Reads the key again. */
  readonly edited: () => void;
}

/** Shows a string or a JSON document, and lets the user edit it as a whole. */
export function WholeValue({ db, name, type, stored, draft, isLeaseKnown, saved, edited }: ValueProps) {
  /** The stored value that the user is asked to overwrite. */
  const [replaced, setReplaced] = useState<Bytes>();
  /** The draft as it was when saving it met a conflict. */
  const [refused, setRefused] = useState<Draft>();
  const hasConflict = refused === draft;
  const [editorState] = useState<StateStore>(draft?.editorState ?? new Map());
  const isDocument = type === documentType;
  const base = draft?.base ?? stored;
  const isOutdated = base !== stored;
  const isTruncated = stored.length > editableBytesMax;
  const unedited = useMemo(() => {
    // Drop the last character of a truncated value, since it may be incomplete.
    const whole = isTruncated ? stored.replace(/[\xc0-\xf4][\x80-\xbf]{0,3}$/, "") : stored;
    return isDocument ? formatDocument(whole) : whole;
  }, [stored, isDocument, isTruncated]);
  const value = draft?.value ?? unedited;
  const change =
    isTruncated && !draft
      ? undefined
      : (typed: Bytes) => drafts.set({ ...draft, db, name, type, base, editorState, value: typed });
  // The editor starts again when a draft ends, or when another value is loaded while there is no draft.
  const editor = useRef({ version: 0, source: draft ?? stored }).current;
  if (draft === undefined && editor.source !== stored) {
    editor.version++;
    discardInput(editorState);
  }
  editor.source = draft ?? stored;
  const close = (): void => {
    setReplaced(undefined);
    edited();
  };
  return (
    <>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setRefused(undefined);
          setReplaced(stored);
        }}
      >
        {isTruncated && (
          <p class="notice">
            Only the first {bytes(editableBytesMax)} is shown, so this value cannot be edited here.
            {isDocument && " Use JSON.GET and JSON.SET with a path in the console."}
          </p>
        )}
        {draft && (isOutdated || hasConflict) && (
          <p class="notice" role="alert">
            {hasConflict && "Your edit was not saved. "}The stored value has changed since you began this
            edit. Compare it with the current value below, then save again to overwrite it.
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
            <button type="submit" class="main" disabled={isTruncated}>
              Save
            </button>
            <button type="button" onClick={() => drafts.discard(db, name)}>
              Undo
            </button>
          </div>
        )}
      </form>
      {isOutdated && <ValueEditor key={stored} label="Current value" value={unedited} change={undefined} />}
      {replaced !== undefined && (
        <Dialog
          {...{ title: `Overwrite ${keyLabel(name)}?`, action: "Overwrite", isDangerous: true }}
          close={close}
          act={async () =>
            isDocument
              ? send(db, scripted(scripts.editDocument, name, replaced, value)).catch(quotingLineOf(value))
              : send(db, await stringEdit(db, name, replaced, value))
          }
          done={(reply) => {
            drafts.discard(db, name);
            saved(isDocument ? bytesOf(reply) : value);
          }}
          conflicted={() => {
            setRefused(draft);
            close();
          }}
        >
          <p>The value will be replaced on all members. The key keeps its TTL.</p>
          {replaced !== base && (
            <p class="notice">This replaces the change that was made since you began your edit.</p>
          )}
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

interface OrphanProps {
  readonly draft: Draft;
  /** Whether the key is known not to exist. */
  readonly isGone: boolean;
  readonly edited: () => void;
}

/** Shows an unsaved edit whose key has been deleted, has another type, or cannot be read. */
export function OrphanedDraft({ draft: { db, name, type, value }, isGone, edited }: OrphanProps) {
  const [isConfirming, setConfirming] = useState(false);
  const close = (): void => {
    setConfirming(false);
    edited();
  };
  return (
    <>
      <p class="notice">
        The value that you were editing is not available. You can still copy your edit
        {isGone && ", or create the key again with it"}.
      </p>
      <ValueEditor label="Unsaved edit" value={value} change={undefined} />
      <div class="buttons">
        {isGone && (
          <button type="button" onClick={() => setConfirming(true)}>
            Create the key
          </button>
        )}
        <button type="button" onClick={() => drafts.discard(db, name)}>
          Discard
        </button>
      </div>
      {isConfirming && (
        <Dialog
          {...{ title: `Create ${keyLabel(name)}?`, action: "Create", close }}
          act={() => send(db, creationOf(type, name, [value]))}
          done={() => {
            drafts.discard(db, name);
            edited();
          }}
        >
          <p>The new key will have no TTL or lease.</p>
        </Dialog>
      )}
    </>
  );
}
