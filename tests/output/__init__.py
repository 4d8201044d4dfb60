"""The forms of an answer: text, JUnit, annotations, JSON and the page."""
