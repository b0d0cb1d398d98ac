/** The actions on a key as a whole. They use plain commands, which need no other permission, after a read. */
import { useState } from "preact/hooks";
import { call } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { TextEditor } from "../editor/text-editor.tsx";
import { type Bytes, keyLabel, preview, wire } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { duration, parseSeconds, timestamp } from "../parts/format.ts";
import { keyUrl } from "../parts/route.ts";
import { Conflict } from "../parts/write-failures.ts";
import { type Content, readContent } from "./content.ts";
import { drafts } from "./drafts.ts";
import { Facts } from "./facts.tsx";
import { send } from "./send.ts";

interface KeyDialogProps {
  readonly db: number;
  readonly name: Bytes;
  /** The key as it was last read. */
  readonly content: Content;
  readonly reload: () => void;
  readonly close: () => void;
}

const gone = "This key no longer exists. It was deleted or has expired.";

export function DeleteDialog({ db, name, content, reload, close }: KeyDialogProps) {
  const [seen] = useState(content);
  // A key that changes all the time could never be deleted if every attempt were checked.
  const [isWarned, setWarned] = useState(false);
  return (
    <Dialog
      {...{ title: `Delete ${keyLabel(name)}?`, isDangerous: true, close }}
      action={isWarned ? "Delete anyway" : "Delete"}
      act={async () => {
        const { type, length, value } = isWarned ? seen : await readContent(db, name);
        if (type === "none") return null;
        if (type !== seen.type || length !== seen.length || value !== seen.value)
          throw new Conflict("This key has changed since it was loaded, so it was not deleted.");
        return send(db, { words: ["DEL", name] });
      }}
      done={() => drafts.discard(db, name)}
      conflicted={() => {
        setWarned(true);
        reload();
      }}
    >
      <p>The key will be permanently deleted from all members.</p>
      {drafts.get(db, name) && <p>Your unsaved edit will be discarded.</p>}
      {isWarned && <Facts {...content} />}
      {isWarned && content.value !== undefined && <pre>{preview(content.value)}</pre>}
    </Dialog>
  );
}

export function TtlDialog({ db, name, content, reload, close }: KeyDialogProps) {
  const [{ type, expiresAtMs }] = useState(content);
  const [remaining] = useState(() =>
    expiresAtMs === undefined
      ? ""
      : duration(1_000 * Math.max(1, Math.ceil((expiresAtMs - Date.now()) / 1_000))),
  );
  // `remaining` dates from when the dialog was opened, so saving it unedited would extend the TTL.
  const [typed, setTyped] = useState<string>();
  const isEmpty = typed?.trim() === "";
  const seconds = parseSeconds(typed ?? "");
  const words = isEmpty ? ["PERSIST", name] : ["EXPIRE", name, `${seconds}`];
  return (
    <Dialog
      {...{ title: `Set the TTL of ${keyLabel(name)}`, action: "Save", close, conflicted: reload }}
      isBlocked={isEmpty ? remaining === "" : seconds === undefined}
      act={async () => {
        await expectType(db, name, type);
        const conflict = isEmpty ? "This key no longer has a TTL." : gone;
        return send(db, { words, ifNone: "changed", conflict });
      }}
    >
      <label>
        TTL (leave empty for no expiry)
        <input
          {...{ value: typed ?? remaining, autocomplete: "off", autocapitalize: "off", spellcheck: false }}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <p role="status" class={typed === undefined || isEmpty || seconds !== undefined ? "remark" : "notice"}>
        {isEmpty
          ? "The key will not expire."
          : seconds === undefined
            ? "Enter seconds, or a duration such as 90s, 15m, 1h 30m or 2d, between 1 second and 100 years."
            : `The key will expire in ${duration(1_000 * seconds, 4)}, at ${timestamp(Date.now() + 1_000 * seconds)}.`}
      </p>
    </Dialog>
  );
}

export function RenameDialog({ db, name, content, reload, close }: KeyDialogProps) {
  const [{ type }] = useState(content);
  const [target, setTarget] = useState(name);
  return (
    <Dialog
      {...{ title: `Rename ${keyLabel(name)}`, action: "Rename", close, conflicted: reload }}
      isBlocked={target === name}
      act={async () => {
        await expectType(db, name, type);
        const conflict = "A key with this name already exists. Choose another name.";
        return send(db, { words: ["RENAMENX", name, target], ifNone: "changed", conflict });
      }}
      done={() => {
        drafts.rename(db, name, target);
        location.replace(keyUrl(db, target));
      }}
    >
      <div class="field">
        New name
        <TextEditor label="New name" isName value={target} change={setTarget} />
      </div>
    </Dialog>
  );
}

/** Rejects with `Conflict` if the key is gone, or has been replaced by one of another type. */
async function expectType(db: number, name: Bytes, expected: string): Promise<void> {
  const type = await call(cluster.base, db, "TYPE", wire(name));
  if (type === "none") throw new Conflict(gone);
  if (type !== expected)
    throw new Conflict("This key has been replaced by one of another type. Close this dialog to see it.");
}
