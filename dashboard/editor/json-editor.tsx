import type { ComponentChildren } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { decode, encode } from "../parts/bytes.ts";
import { type EditorProps, textareaProps } from "./editor.ts";
import { applyJsonEdit, formatJson, isJson, tokensOf } from "./json.ts";

/** Longer documents are formatted but not colored, which keeps typing responsive. */
const coloredLengthMax = 50_000;
const invalid = "This is not valid JSON.";

/** Edits JSON in a string. It is shown formatted, but keeps its stored whitespace. */
export function JsonEditor(props: EditorProps) {
  const { value, change } = props;
  const [first] = useState(() => decode(value)!);
  /** The stored form of the document when it was last valid. */
  const lastValid = useRef(first);
  const [text, setText] = useState(() => formatJson(first));
  const edit = (typed: string): void => {
    const isValid = isJson(typed);
    if (isValid) lastValid.current = applyJsonEdit(lastValid.current, typed);
    setText(typed);
    change?.(encode(isValid ? lastValid.current : typed));
  };
  return (
    <JsonTextarea
      {...props}
      text={text}
      edit={edit}
      refusal="Correct it, or choose Text to save it as it is."
    />
  );
}

/** Edits the text of a JSON document exactly as it is sent, so that the positions in the server's errors match. */
export function DocumentEditor(props: EditorProps) {
  const { label, value, change } = props;
  const text = useMemo(() => decode(value)!, [value]);
  return (
    <div class="editor">
      <div class="editor-bar">
        <span class="soft">{label}</span>
      </div>
      <JsonTextarea {...props} text={text} edit={(typed) => change?.(encode(typed))} />
    </div>
  );
}

interface JsonTextareaProps extends EditorProps {
  readonly text: string;
  readonly edit: (typed: string) => void;
  /** If given, invalid JSON cannot be submitted, and this text says what to do. */
  readonly refusal?: string;
}

/** A transparent textarea that lies on top of the colored text. */
function JsonTextarea(props: JsonTextareaProps) {
  const { text, edit, change, refusal = "" } = props;
  const isInvalid = useMemo(() => !isJson(text), [text]);
  const colored = useMemo(() => (text.length > coloredLengthMax ? undefined : colorize(text)), [text]);
  return (
    <>
      <div class={colored ? "colored" : undefined}>
        {colored && <pre aria-hidden="true">{colored}</pre>}
        <textarea
          {...textareaProps(props)}
          rows={colored ? 1 : 24}
          value={text}
          ref={(area) => area?.setCustomValidity(isInvalid && refusal ? `${invalid} ${refusal}` : "")}
          onInput={(event) => edit(event.currentTarget.value)}
        />
      </div>
      {change && isInvalid && (
        <p class="notice">
          {invalid} {refusal}
        </p>
      )}
    </>
  );
}

function colorize(json: string): ComponentChildren {
  const tokens = tokensOf(json);
  const parts = tokens.flatMap(({ gap, text }, i) => {
    const quoted = tokens[i + 1]?.text === ":" ? "property" : "quoted";
    const kind = text.startsWith('"') ? quoted : /^[-\w]/.test(text) ? "constant" : undefined;
    return [
      gap,
      <span key={i} class={kind}>
        {text}
      </span>,
    ];
  });
  // A final empty line has no height in a pre, but it has in a textarea.
  return [parts, `${json.slice(json.trimEnd().length)}\n`];
}
