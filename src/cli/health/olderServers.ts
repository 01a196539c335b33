// Interprets the messages of older Zabra servers, which lack a structured equivalent. This is the only place
// that may match Zabra's own message text (enforced by test/unit/tidy). The patterns describe released
// servers, so do not update them when you reword a message.

/** Derives `possibleDataLoss` from the `no_leader` reason of a server whose /readyz lacks that field. */
export function inferPossibleDataLoss(reason: string): boolean {
  return /missing data|lost data|lost its logs|may be lost/.test(reason);
}
