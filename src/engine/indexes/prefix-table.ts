import type { Span } from "../storage/trees/item.ts";

interface Node<Owner> {
  readonly prefix: string;
  owners: Set<Owner> | undefined;
  /** The nodes of longer prefixes, by their next byte. A node without owners has at least two, unless it is the root. */
  children: Map<number, Node<Owner>> | undefined;
}

/** A radix tree that finds the owners of the prefixes of a key. No operation takes longer with the number of prefixes. */
export class PrefixTable<Owner> {
  readonly #root: Node<Owner> = nodeOf("");

  add(prefix: string, owner: Owner): void {
    let node = this.#root;
    while (node.prefix.length < prefix.length) {
      let child = node.children?.get(prefix.charCodeAt(node.prefix.length)) ?? nodeOf<Owner>(prefix);
      let shared = node.prefix.length;
      while (shared < prefix.length && prefix[shared] === child.prefix[shared]) shared++;
      if (shared < child.prefix.length) child = link(nodeOf(prefix.slice(0, shared)), child);
      link(node, child);
      node = child;
    }
    node.owners ??= new Set();
    node.owners.add(owner);
  }

  /** Removes an owner of a prefix, if it is one. */
  remove(prefix: string, owner: Owner): void {
    const path = [this.#root];
    for (let node = this.#root; node.prefix !== prefix; path.push(node)) {
      const child = node.children?.get(prefix.charCodeAt(node.prefix.length));
      if (child === undefined) return;
      node = child;
    }
    let node = path.pop()!;
    if (node.owners?.delete(owner) && node.owners.size === 0) node.owners = undefined;
    for (; path.length > 0 && !node.owners && (node.children?.size ?? 0) < 2; node = path.pop()!) {
      const parent = path.at(-1)!;
      parent.children!.delete(prefix.charCodeAt(parent.prefix.length));
      for (const child of node.children?.values() ?? []) link(parent, child);
    }
  }

  /** Visits the owners of each prefix with which a key begins. */
  forEachOwner(key: Span, visit: (owner: Owner, key: Span) => void): void {
    const { bytes, from, to } = key;
    let length = 0;
    for (let node: Node<Owner> | undefined = this.#root; node !== undefined;) {
      const { prefix, owners } = node;
      if (prefix.length > to - from) return;
      for (; length < prefix.length; length++) if (bytes[from + length] !== prefix.charCodeAt(length)) return;
      if (owners !== undefined) for (const owner of owners) visit(owner, key);
      node = from + length < to ? node.children?.get(bytes[from + length]!) : undefined;
    }
  }
}

function nodeOf<Owner>(prefix: string): Node<Owner> {
  return { prefix, owners: undefined, children: undefined };
}

/** Makes a node the child of another, in place of the one with the same next byte. Returns the parent. */
function link<Owner>(parent: Node<Owner>, child: Node<Owner>): Node<Owner> {
  parent.children ??= new Map();
  parent.children.set(child.prefix.charCodeAt(parent.prefix.length), child);
  return parent;
}
