import { TextEditor } from "../editor/text-editor.tsx";
import { ValueEditor } from "../editor/value-editor.tsx";
import type { Bytes } from "../parts/bytes.ts";
import type { Kind } from "./kinds.ts";

interface InputsProps {
  readonly kind: Pick<Kind, "inputs" | "hasFields">;
  readonly cells: readonly Bytes[];
  /** Without it, the inputs are read-only. */
  readonly change: ((cells: readonly Bytes[]) => void) | undefined;
}

/** The form fields for one element. */
export function ElementInputs({ kind: { inputs, hasFields }, cells, change }: InputsProps) {
  return (
    <>
      {cells.map((value, i) => {
        const { name, is } = inputs[i % inputs.length]!;
        const label = i < inputs.length ? name : `${name} ${Math.floor(i / inputs.length) + 1}`;
        const props = { label, value, change: change && ((cell: Bytes) => change(cells.with(i, cell))) };
        return is === "value" ? (
          <ValueEditor key={label} {...props} />
        ) : (
          <div key={label} class="field">
            {label}
            <TextEditor {...props} isName />
          </div>
        );
      })}
      {hasFields && change && (
        <div class="buttons inline">
          <button type="button" onClick={() => change([...cells, "", ""])}>
            Another field
          </button>
          {cells.length > inputs.length && (
            <button type="button" class="quiet" onClick={() => change(cells.slice(0, -inputs.length))}>
              Drop the last field
            </button>
          )}
        </div>
      )}
    </>
  );
}

export function emptyCells({ inputs }: Pick<Kind, "inputs">): Bytes[] {
  return inputs.map(({ is }) => (is === "number" ? "0" : ""));
}
