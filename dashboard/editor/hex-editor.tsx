import { useState } from "preact/hooks";
import { type Bytes, byteOf, hex } from "../parts/bytes.ts";
import { Pager } from "../parts/controls.tsx";
import { type StateStore, useRetained } from "../parts/retained.ts";
import { type EditorProps, textareaProps } from "./editor.ts";

const pageBytes = 4_096;
const invalid = "Enter two hexadecimal digits for each byte.";

/** Edits one page of a value in hexadecimal, between its offsets and its ASCII characters. */
export function HexEditor(props: EditorProps & { readonly state: StateStore }) {
  const { value, change, state } = props;
  const [width] = useState(() => (innerWidth < 1_200 ? 8 : 16));
  const [starts, setStarts] = useRetained<readonly number[]>("hex pages", [], state);
  /** The text while it is being edited, and the number of bytes in `value` that it stands for. */
  const [typed, setTyped] = useRetained<{ readonly text: string; readonly length: number } | undefined>(
    "hex text",
    undefined,
    state,
  );
  const start = starts.at(-1) ?? 0;
  const end = start + (typed?.length ?? pageBytes);
  const lines = value.slice(start, end).match(new RegExp(`.{1,${width}}`, "gs")) ?? [""];
  const text = typed?.text ?? lines.map((line) => hex(line, " ").slice(1)).join("\n");
  const isValid = parseHex(text) !== undefined;
  return (
    <>
      <div class="hex">
        <pre>{lines.map((_, i) => (start + i * width).toString(16).padStart(6, "0")).join("\n")}</pre>
        <textarea
          {...textareaProps(props)}
          {...{ wrap: "off", rows: text.split("\n").length, value: text, style: { width: `${3 * width}ch` } }}
          ref={(area) => area?.setCustomValidity(isValid ? "" : invalid)}
          onInput={({ currentTarget }) => {
            const bytes = parseHex(currentTarget.value);
            setTyped({ text: currentTarget.value, length: bytes?.length ?? end - start });
            change?.(bytes === undefined ? value : value.slice(0, start) + bytes + value.slice(end));
          }}
          onBlur={() => isValid && setTyped(undefined)}
        />
        <pre>{lines.map((line) => line.replace(/[^ -~]/g, "·")).join("\n")}</pre>
      </div>
      {isValid ? (
        <Pager cursors={starts} next={end < value.length ? end : undefined} move={setStarts} />
      ) : (
        <p class="notice">{invalid}</p>
      )}
    </>
  );
}

function parseHex(text: string): Bytes | undefined {
  const digits = text.replace(/\s/g, "");
  return digits.length % 2 === 0 && /^[\da-f]*$/i.test(digits) ? digits.replace(/../g, byteOf) : undefined;
}
