// The labels of the entries in the menus of a node and a message. A lesson's instruction quotes them.

export const MENU_ENTRIES = {
  lose: "Drop",
  duplicate: "Duplicate",
  hold: "Hold",
  deliver: "Deliver now",
  crash: "Crash",
  restart: "Restart",
  wipe: "Crash and wipe the disk",
  pause: "Pause",
  resume: "Resume",
  lead: "Make this node lead",
  isolate: "Isolate this node",
  heal: "Heal the network",
};
