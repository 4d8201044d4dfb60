"""Subjects of the prover of the core, and the results of single cases."""

import json

from jsonschema import Draft202012Validator

from model_check.proof.core.case_proofs import prove_case
from model_check.proof.core.scope import FIXED_FEATURES, cases_of
from model_check.proof.core.subject import ProofSubject
from spec import formats

CORE, ALL = ProofSubject(), frozenset(FIXED_FEATURES)


def case_named(name, features=()):
    (case,) = (each for each in cases_of(frozenset(features)) if each.name == name)
    return case


def result_of(rewrite, directory, **options):
    subject = ProofSubject(rewrite.mutant(directory))
    return prove_case(case_named(rewrite.case, rewrite.features), subject, **options)


def reported(capsys):
    report = json.loads(capsys.readouterr().out)
    Draft202012Validator(formats.schema("prove_report")).validate(report)
    return report
