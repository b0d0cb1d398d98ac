import { useState } from "preact/hooks";
import { call, Failure } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { DocumentEditor } from "../editor/json-editor.tsx";
import { type Bytes, encode, wire } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { createDocument } from "./documents.ts";
import { ElementInputs, emptyCells } from "./element-inputs.tsx";
import { type Kind, kinds } from "./kinds.ts";
import { documentType, TypeOptions } from "./types.tsx";
import { write } from "./writes.ts";

interface NewKeyProps {
  readonly db: number;
  readonly close: () => void;
  readonly made: (key: Bytes) => void;
}

const string: Pick<Kind, "inputs"> = { inputs: [{ name: "Value", is: "value" }] };

export function NewKey({ db, close, made }: NewKeyProps) {
  const [{ type, cells }, setForm] = useState({ type: "string", cells: [""] as readonly Bytes[] });
  const change = (next: readonly Bytes[]): void => setForm({ type, cells: next });
  return (
    <Dialog
      {...{ title: "New key", action: "Create", close, isWide: true }}
      act={async (form) => {
        const key = encode(String(form.get("key")));
        if (!(await create(db, key, type, cells)))
          throw new Failure("This key already exists. Choose another name.");
        made(key);
      }}
    >
      <div class="pair">
        <label>
          Name
          <input name="key" required autocomplete="off" autocapitalize="off" spellcheck={false} />
        </label>
        <label>
          Type
          <select
            value={type}
            onChange={({ currentTarget: { value } }) => setForm({ type: value, cells: initialCells(value) })}
          >
            <TypeOptions />
          </select>
        </label>
      </div>
      {type === documentType ? (
        <DocumentEditor label="Document" value={cells[0]!} change={(text) => change([text])} />
      ) : (
        <ElementInputs key={type} kind={kinds[type] ?? string} cells={cells} change={change} />
      )}
    </Dialog>
  );
}

function initialCells(type: string): readonly Bytes[] {
  return type === documentType ? ["{}"] : emptyCells(kinds[type] ?? string);
}

/** Creates a key with its first content. Resolves with false if the key exists. */
async function create(db: number, key: Bytes, type: string, cells: readonly Bytes[]): Promise<boolean> {
  if (type === "string")
    return (await call(cluster.base, db, "SET", wire(key), wire(cells[0]!), "NX")) !== null;
  if ((await call(cluster.base, db, "EXISTS", wire(key))) !== 0) return false;
  if (type === documentType) return createDocument(db, key, cells[0]!);
  await write(db, kinds[type]!.add(key, cells));
  return true;
}
