import { useState } from "preact/hooks";
import type { Value } from "../../src/http/api.ts";
import { call } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { editableBytesMax } from "../editor/editor.ts";
import { type Bytes, preview, wire } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { bytes } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { shown } from "../parts/text.ts";
import { creationOf } from "./creation.ts";
import { ElementInputs, emptyCells } from "./element-inputs.tsx";
import { type Kind, kinds, type Row } from "./kinds.ts";
import { send } from "./send.ts";
import { typeLabel } from "./types.tsx";

/** An element as the user saw it. */
export interface Selection {
  /** The type of the key. */
  readonly type: string;
  /** Undefined for a new element, and for one that no longer exists. */
  readonly row: Row | undefined;
}

interface ElementDialogProps extends Selection {
  readonly db: number;
  readonly name: Bytes;
  readonly close: () => void;
}

const previewCellsMax = 16;

/** Adds or edits an element, or copies one that is immutable. A conflict keeps the input. */
export function EditDialog(props: ElementDialogProps) {
  const { db, name, type, row, close } = props;
  const kind = kinds[type]!;
  const [cells, setCells] = useState<readonly Bytes[]>(row?.cells ?? emptyCells(kind));
  const { found, conflicted, error } = useCurrent({ ...props, row: kind.edit && row });
  const [one] = kind.unit;
  const isTooLong = (row?.cells ?? []).reduce((sum, cell) => sum + cell.length, 0) > editableBytesMax;
  const isEdit = row !== undefined && kind.edit !== undefined;
  const isGone = found?.type === "none";
  const isReplaced = found !== undefined && found.type !== type && !isGone;
  const base = found ? found.row : isEdit ? row : undefined;
  const action = base ? (found ? "Overwrite" : "Save") : row && !isEdit ? "Add as new entry" : "Add";
  return (
    <Dialog
      {...{ close, conflicted, isWide: true, isDangerous: found?.row !== undefined }}
      title={isEdit ? `Edit ${one}` : row ? `Entry ${row.id}` : `Add ${one}`}
      action={isGone ? "Create the key" : action}
      isBlocked={isTooLong || isReplaced || base?.cells.every((cell, i) => cell === cells[i]) === true}
      act={() => {
        if (isGone) return send(db, creationOf(type, name, cells));
        return send(db, base ? kind.edit!(name, base, cells) : kind.add(name, cells));
      }}
    >
      {isTooLong && (
        <p class="notice">
          This {one} has more than {bytes(editableBytesMax)}, so it cannot be edited here.
        </p>
      )}
      {row && !isEdit && <p class="remark">Stream entries are immutable. You can add an edited copy.</p>}
      <ElementInputs
        kind={kind}
        cells={isTooLong ? cells.map((cell) => cell.slice(0, editableBytesMax)) : cells}
        change={isTooLong ? undefined : setCells}
      />
      <Failed error={error} />
      {found && (isEdit || found.type !== type) && (
        <p class="notice">
          {changeText(props, found)}{" "}
          {isGone && `You can create it again with only this ${one}, and without a TTL.`}
        </p>
      )}
      {found?.row && <CurrentCells key={found.row.cells.join()} kind={kind} row={found.row} />}
    </Dialog>
  );
}

/** Removes an element. After a conflict, it offers to remove the current one. */
export function RemoveDialog(props: ElementDialogProps) {
  const { db, name, type, close } = props;
  const kind = kinds[type]!;
  const { found, conflicted, error } = useCurrent(props);
  const { row } = found ?? props;
  return (
    <Dialog
      {...{ title: `Remove this ${kind.unit[0]}?`, isDangerous: true, close, conflicted }}
      action={found?.row ? "Remove anyway" : "Remove"}
      isBlocked={row === undefined}
      act={() => send(db, kind.remove(name, row!))}
    >
      <Failed error={error} />
      {found && <p class="notice">{changeText(props, found)}</p>}
      {row && <pre>{row.cells.slice(0, previewCellsMax).map(preview).join("\n")}</pre>}
    </Dialog>
  );
}

/** Reads the key's type and the element again after each call of `conflicted`. */
function useCurrent({ db, name, type, row }: ElementDialogProps) {
  const [conflicts, setConflicts] = useState(0);
  const { data, error } = useLoad(async (): Promise<Selection | undefined> => {
    if (conflicts === 0) return undefined;
    const now = shown(await call(cluster.base, db, "TYPE", wire(name)));
    if (now !== type || row === undefined) return { type: now, row: undefined };
    const kind = kinds[type]!;
    const read = (words: readonly Bytes[]): Promise<Value> => call(cluster.base, db, ...words.map(wire));
    const id = `${(kind.locate && (await read(kind.locate(name, row)))) ?? row.id}`;
    const cells = kind.cellsOf(await read(kind.readOne(name, id)), row);
    return { type, row: cells && { id, cells } };
  }, [conflicts]);
  return { found: data, error, conflicted: () => setConflicts((count) => count + 1) };
}

function changeText({ type, row }: Selection, found: Selection): string {
  const [one] = kinds[type]!.unit;
  if (found.type === "none") return "The key no longer exists. It was deleted or has expired.";
  if (found.type !== type) return `The key has been replaced by one of type ${typeLabel(found.type)}.`;
  if (found.row === undefined) return `This ${one} no longer exists.`;
  if (type !== "list") return `Another client has changed this ${one} to:`;
  return found.row.cells[0] === row?.cells[0]
    ? `The list has changed. The first element with this value is now at index ${found.row.id}.`
    : `This element was changed or removed. Index ${found.row.id} now holds:`;
}

/** The last cell is the one that can change: the others identify the element. */
function CurrentCells({ kind, row }: { readonly kind: Kind; readonly row: Row }) {
  const { name, is } = kind.inputs.at(-1)!;
  return (
    <ElementInputs
      kind={{ inputs: [{ name: `Current ${name.toLowerCase()}`, is }] }}
      cells={[row.cells.at(-1)!.slice(0, editableBytesMax)]}
      change={undefined}
    />
  );
}
