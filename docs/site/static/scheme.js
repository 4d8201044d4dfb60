// The generated pages follow the choice of light or dark that the theme has stored.
document.body.dataset.theme = localStorage.getItem("theme") ?? "auto";
