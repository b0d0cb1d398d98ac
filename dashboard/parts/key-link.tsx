import { type Bytes, shortLabel } from "./bytes.ts";
import { keyUrl } from "./route.ts";
import { Wrapped } from "./wrapped.tsx";

export function KeyLink({ db, name }: { readonly db: number; readonly name: Bytes }) {
  return (
    <a href={keyUrl(db, name)}>
      <Wrapped text={shortLabel(name)} />
    </a>
  );
}
