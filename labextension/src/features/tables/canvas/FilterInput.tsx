/** The fields of *filter rows* in a flow that cells build, which stores rules as a formula. */

import { useContext, useState, type JSX } from 'react';
import { useCode } from '../../../canvas/code/link.js';
import { useEditor } from '../../../canvas/context.js';
import { FieldHintsContext, useForm, type Draft } from '../../../canvas/form/form.js';
import type { FormAdapterProps } from '../../../canvas/slots.js';
import { textOf } from '../../../model/entry.js';
import { EMPTY_RULE, filterFormula, filterOf, type Rule } from '../model/ruleFormulas.js';
import { tableOf } from '../model/tables.js';
import { PreviewContext } from './usePreview.js';

/** A condition that uses a Python variable stays in its field, so that it keeps the variable. */
export function FilterInput({ Body, ...props }: FormAdapterProps): JSX.Element {
  const { entry } = useForm();
  const bindings = useCode(useEditor().host.code, state => state.bindings[entry.id]);
  const hasVariable = bindings?.['expression'] ?? bindings?.['rules'];
  return hasVariable ? <Body {...props} /> : <RulesAsFormula Body={Body} {...props} />;
}

function RulesAsFormula({ Body, values, findings, onChange }: FormAdapterProps): JSX.Element {
  const preview = useContext(PreviewContext);
  const [isTypingFormula, setTypingFormula] = useState(false);
  // the rules as they were entered, including empty rows, which the formula leaves out
  const [entered, setEntered] = useState<Draft>({});
  const formula = values['mode'] === 'expression' ? textOf(values['expression']) : '';
  const filter = filterOf(formula);
  const [assumedTypes] = useState(filter?.types);
  const typeOf = (column: string): string => {
    const known = tableOf(preview, '')?.columns.find(({ name }) => name === column);
    return known?.type ?? assumedTypes?.get(column) ?? '';
  };
  const hasRules = filter !== null && filterFormula(filter, typeOf) === formula;
  const showsRules = hasRules && !isTypingFormula;
  const shown: Draft = showsRules
    ? { ...values, mode: 'rules', rules: filter.rules, match: filter.match, ...entered }
    : values;

  const changeRules = ({ rules = [], match = 'all' }: Draft): void => {
    setEntered({ rules, match });
    const filled = (rules as Rule[])
      .map(row => ({ ...EMPTY_RULE, ...row }))
      .filter(row => row.column);
    const expression = filterFormula({ rules: filled, match: textOf(match) }, typeOf);
    if (expression) onChange({ mode: 'expression', expression, rules: [EMPTY_RULE], match: 'all' });
    else onChange({ mode: 'rules', expression: '', rules, match });
  };
  const change = (fields: Draft): void => {
    const next = { ...shown, ...fields };
    setTypingFormula(next['mode'] === 'expression');
    if ('expression' in fields) setEntered({});
    const onlyChangesView = 'mode' in fields && hasRules;
    if ('rules' in fields || 'match' in fields) changeRules(next);
    else if (!onlyChangesView) onChange(fields);
  };

  let { problem } = preview;
  if (showsRules && problem?.field === 'expression') problem = { ...problem, field: 'rules' };
  return (
    <FieldHintsContext.Provider value={{ ...preview, problem }}>
      <Body values={shown} findings={findings} onChange={change} />
    </FieldHintsContext.Provider>
  );
}
