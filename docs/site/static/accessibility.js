// Code and tables that may scroll sideways can be reached with the keyboard.
for (const each of document.querySelectorAll("pre, .table-wrapper")) {
  each.setAttribute("tabindex", "0");
}

// Sphinx calls the captions of a table of contents headings, and gives them no level.
for (const each of document.querySelectorAll(".caption[role=heading]")) {
  each.ariaLevel = "2";
}
