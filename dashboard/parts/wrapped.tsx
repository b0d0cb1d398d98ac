/** Bounds the number of DOM nodes for one text. The rest wraps as usual. */
const breakableLengthMax = 500;

/** Text that may wrap after punctuation, so that keys and compact JSON do not break in the middle of a word. */
export function Wrapped({ text }: { readonly text: string }) {
  const parts = text.slice(0, breakableLengthMax).split(/(?<=[,:;/|&])(?=\S)/);
  const last = parts.pop() + text.slice(breakableLengthMax);
  return (
    <>
      {parts.flatMap((part, i) => [part, <wbr key={i} />])}
      {last}
    </>
  );
}
