// The conditions that every message must state before it advises a step that can lose data.

/** A leader is not enough, because it can be this server or depend on this server for its quorum. */
export const resyncCondition =
  "the other voters that are serving and report no corruption form a quorum without this server";

/** A corrupt member does not vote, so a leader that is elected without it replaces its data. */
export const repairFirstHint =
  "first repair each corrupt member with zabra doctor, and start every member that has data";

export const overrideLimitHint =
  "Never give that file to a quorum of members while another member has more data, even corrupt data, " +
  "because that quorum would erase the data";
