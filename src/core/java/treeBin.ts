/**
 * A java.util.HashMap bucket that Java stores as a red-black tree because many of its keys collide. The tree
 * follows CLRS and is ordered by hash, then by key. The entries also form a linked list, which defines the
 * iteration order. A new entry is linked after its parent in the tree, and the root is always first, so the
 * shape of the tree determines the order.
 *
 *        m            iteration: the root first, then in linked-list order
 *       / \           m -> d -> f -> t
 *      d   t
 *       \
 *        f
 */
export class TreeBin {
  first: TreeEntry | null = null;
  #root: TreeEntry | null = null;
  size = 0;

  /** Creates a bin from entries. They keep their order, except that the root moves to the front. */
  static of(entries: readonly TreeEntry[]): TreeBin {
    const bin = new TreeBin();
    let last: TreeEntry | null = null;
    for (const entry of entries) {
      entry.left = entry.right = entry.parent = entry.next = null;
      entry.prev = last;
      if (last === null) bin.first = entry;
      else last.next = entry;
      last = entry;
      const parent = bin.#parentFor(entry);
      bin.#hang(entry, parent);
    }
    bin.size = entries.length;
    bin.#rootToFront();
    return bin;
  }

  find(key: string, hash: number): TreeEntry | null {
    let at = this.#root;
    while (at !== null && at.key !== key) at = comesBefore(hash, key, at) ? at.left : at.right;
    return at;
  }

  /** Adds an entry that is not in the bin yet. */
  add(entry: TreeEntry): void {
    const parent = this.#parentFor(entry);
    if (parent === null) {
      this.first = entry;
    } else {
      entry.next = parent.next;
      entry.prev = parent;
      if (parent.next !== null) parent.next.prev = entry;
      parent.next = entry;
    }
    this.#hang(entry, parent);
    this.#rootToFront();
    this.size++;
  }

  /**
   * Removes the entry. Returns false if the tree has become so small that Java would convert the bin to a
   * list.
   */
  remove(entry: TreeEntry): boolean {
    this.#unlink(entry);
    this.size--;
    const root = this.#root;
    if (root === null || root.right === null || root.left === null || root.left.left === null) return false;
    this.#cut(entry);
    this.#rootToFront();
    return true;
  }

  #unlink(entry: TreeEntry): void {
    if (entry.prev === null) this.first = entry.next;
    else entry.prev.next = entry.next;
    if (entry.next !== null) entry.next.prev = entry.prev;
  }

  #rootToFront(): void {
    const root = this.#root;
    if (root === null || root === this.first) return;
    this.#unlink(root);
    root.prev = null;
    root.next = this.first;
    if (this.first !== null) this.first.prev = root;
    this.first = root;
  }

  #parentFor(entry: TreeEntry): TreeEntry | null {
    let parent: TreeEntry | null = null;
    for (let at = this.#root; at !== null; at = comesBefore(entry.hash, entry.key, at) ? at.left : at.right)
      parent = at;
    return parent;
  }

  #hang(entry: TreeEntry, parent: TreeEntry | null): void {
    entry.parent = parent;
    if (parent === null) this.#root = entry;
    else if (comesBefore(entry.hash, entry.key, parent)) parent.left = entry;
    else parent.right = entry;
    entry.red = true;
    this.#balanceAdded(entry);
  }

  #balanceAdded(added: TreeEntry): void {
    for (let at = added; ;) {
      const parent = at.parent;
      if (parent === null) {
        at.red = false;
        return;
      }
      const grandparent = parent.parent;
      if (!parent.red || grandparent === null) return;
      const onLeft = grandparent.left === parent;
      const uncle = onLeft ? grandparent.right : grandparent.left;
      if (isRed(uncle)) {
        uncle.red = parent.red = false;
        grandparent.red = true;
        at = grandparent;
        continue;
      }
      let top = parent;
      if (at === (onLeft ? parent.right : parent.left)) {
        this.#rotate(parent, onLeft);
        top = at;
      }
      top.red = false;
      grandparent.red = true;
      this.#rotate(grandparent, !onLeft);
      return;
    }
  }

  /**
   * Removes the entry from the tree. If it has two children, it first swaps position and color with its
   * successor.
   */
  #cut(entry: TreeEntry): void {
    if (entry.left !== null && entry.right !== null) this.#swapWithSuccessor(entry, entry.right);
    const child = entry.left ?? entry.right;
    if (child !== null) {
      this.#replaceAtParent(entry, child);
      // An entry with one child is black and its child is red. Recoloring the child restores the black
      // height.
      child.red = false;
      return;
    }
    if (!entry.red) this.#balanceMissing(entry);
    this.#replaceAtParent(entry, null);
  }

  #swapWithSuccessor(entry: TreeEntry, right: TreeEntry): void {
    let successor = right;
    while (successor.left !== null) successor = successor.left;
    const { parent, left, red } = entry;
    const successorParent = successor.parent;
    const successorRight = successor.right;
    entry.red = successor.red;
    successor.red = red;
    this.#replaceAtParent(entry, successor);
    successor.parent = parent;
    successor.left = left;
    if (left !== null) left.parent = successor;
    if (successor === right) {
      successor.right = entry;
      entry.parent = successor;
    } else {
      successor.right = right;
      right.parent = successor;
      entry.parent = successorParent;
      if (successorParent !== null) successorParent.left = entry;
    }
    entry.left = null;
    entry.right = successorRight;
    if (successorRight !== null) successorRight.parent = entry;
  }

  #replaceAtParent(entry: TreeEntry, by: TreeEntry | null): void {
    const parent = entry.parent;
    if (parent === null) this.#root = by;
    else if (parent.left === entry) parent.left = by;
    else parent.right = by;
    if (by !== null) by.parent = parent;
  }

  /** Rebalances the tree before `missing` is removed, which would leave its side one black entry short. */
  #balanceMissing(missing: TreeEntry): void {
    let at = missing;
    for (let parent = at.parent; parent !== null && !at.red; parent = at.parent) {
      const onLeft = parent.left === at;
      let sibling = onLeft ? parent.right : parent.left;
      if (isRed(sibling)) {
        sibling.red = false;
        parent.red = true;
        this.#rotate(parent, onLeft);
        sibling = onLeft ? parent.right : parent.left;
      }
      if (sibling === null) {
        at = parent;
        continue;
      }
      let near = onLeft ? sibling.left : sibling.right;
      let far = onLeft ? sibling.right : sibling.left;
      if (!isRed(near) && !isRed(far)) {
        sibling.red = true;
        at = parent;
        continue;
      }
      if (!isRed(far) && near !== null) {
        near.red = false;
        sibling.red = true;
        this.#rotate(sibling, !onLeft);
        [far, sibling, near] = [sibling, near, null];
      }
      sibling.red = parent.red;
      parent.red = false;
      if (far !== null) far.red = false;
      this.#rotate(parent, onLeft);
      return;
    }
    at.red = false;
  }

  /** Rotates `top` with its right child (if `toLeft`) or left child, which then becomes its parent. */
  #rotate(top: TreeEntry, toLeft: boolean): void {
    const riser = toLeft ? top.right : top.left;
    if (riser === null) return;
    const middle = toLeft ? riser.left : riser.right;
    this.#replaceAtParent(top, riser);
    if (toLeft) {
      top.right = middle;
      riser.left = top;
    } else {
      top.left = middle;
      riser.right = top;
    }
    if (middle !== null) middle.parent = top;
    top.parent = riser;
  }
}

/** An entry in a TreeBin. `next` defines the iteration order. The other links are internal to the bin. */
export class TreeEntry {
  readonly key: string;
  readonly hash: number;
  /** The entry's number in the table. */
  readonly entry: number;
  next: TreeEntry | null = null;
  prev: TreeEntry | null = null;
  left: TreeEntry | null = null;
  right: TreeEntry | null = null;
  parent: TreeEntry | null = null;
  red = false;

  /** @param hash The spread hash. */
  constructor(key: string, hash: number, entry: number) {
    this.key = key;
    this.hash = hash;
    this.entry = entry;
  }
}

function comesBefore(hash: number, key: string, other: TreeEntry): boolean {
  return hash < other.hash || (hash === other.hash && key < other.key);
}

function isRed(entry: TreeEntry | null): entry is TreeEntry {
  return entry !== null && entry.red;
}
