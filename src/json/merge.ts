import type { Builder } from "./builder.ts";
import { stepsPerValue } from "./costs.ts";
import type { Edit } from "./edit.ts";
import { MemberIndex } from "./member-index.ts";
import { endOf, forms, payloadOf, typeAt } from "./node.ts";

/** Adds the changes of a JSON merge patch (RFC 7396) for the value at `at`. `patch` is a node of `edit.added`. */
export function mergePatch(edit: Edit, at: number, patch: number): void {
  const { bytes, added } = edit;
  const source = added.bytes;
  if (typeAt(source, patch) !== "object") {
    edit.replace(at, patch);
    return;
  }
  if (typeAt(bytes, at) !== "object") {
    edit.replace(at, copyWithoutNulls(added, source, patch));
    return;
  }
  const end = endOf(bytes, at);
  const members = new MemberIndex(added.meter);
  members.open(bytes, at);
  for (let name = payloadOf(source, patch); name < endOf(source, patch);) {
    const value = endOf(source, name);
    const old = members.find(source, name);
    if (typeAt(source, value) === "null") {
      if (old >= 0) edit.remove(old);
    } else if (old >= 0) mergePatch(edit, old, value);
    else {
      const member = added.node(source, name);
      copyWithoutNulls(added, source, value);
      edit.splice(at, end, end, 1, member, added.length);
    }
    name = endOf(source, value);
  }
}

/** Copies a node without the members that a patch would delete. Arrays are copied unchanged. */
function copyWithoutNulls(out: Builder, source: Buffer, at: number): number {
  out.meter.spend(2 * stepsPerValue);
  if (typeAt(source, at) !== "object") return out.node(source, at);
  const copy = out.begin(forms.object);
  let count = 0;
  for (
    let name = payloadOf(source, at);
    name < endOf(source, at);
    name = endOf(source, endOf(source, name))
  ) {
    const value = endOf(source, name);
    out.meter.spend(stepsPerValue);
    if (typeAt(source, value) === "null") continue;
    out.node(source, name);
    copyWithoutNulls(out, source, value);
    count++;
  }
  return out.end(copy, forms.object, count);
}
