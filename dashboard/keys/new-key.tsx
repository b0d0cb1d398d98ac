import { useState } from "preact/hooks";
import { DocumentEditor } from "../editor/json-editor.tsx";
import { type Bytes, encode } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { creationOf } from "./creation.ts";
import { quotingLineOf } from "./documents.ts";
import { ElementInputs, emptyCells } from "./element-inputs.tsx";
import { type Kind, kinds } from "./kinds.ts";
import { send } from "./send.ts";
import { documentType, TypeOptions } from "./types.tsx";

interface NewKeyProps {
  readonly db: number;
  readonly close: () => void;
  readonly made: (key: Bytes) => void;
}

const string: Pick<Kind, "inputs"> = { inputs: [{ name: "Value", is: "value" }] };

export function NewKey({ db, close, made }: NewKeyProps) {
  const [{ type, cells }, setForm] = useState({ type: "string", cells: [""] as readonly Bytes[] });
  const [name, setName] = useState("");
  const change = (next: readonly Bytes[]): void => setForm({ type, cells: next });
  return (
    <Dialog
      {...{ title: "New key", action: "Create", close, isWide: true }}
      act={() => {
        const conflict = "This key already exists. Choose another name.";
        const sent = send(db, { ...creationOf(type, encode(name), cells), conflict });
        return type === documentType ? sent.catch(quotingLineOf(cells[0]!)) : sent;
      }}
      done={() => made(encode(name))}
    >
      <div class="pair">
        <label>
          Name
          <input
            value={name}
            onInput={(event) => setName(event.currentTarget.value)}
            required
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
          />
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
